/// Validates changes to the cluster's images.
@NullMarked
package dev.skein.manager.image.admission;

import org.jspecify.annotations.NullMarked;
