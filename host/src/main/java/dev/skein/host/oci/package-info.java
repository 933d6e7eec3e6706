/// Images as files: their archives, manifests and packed layers.
@NullMarked
package dev.skein.host.oci;

import org.jspecify.annotations.NullMarked;
