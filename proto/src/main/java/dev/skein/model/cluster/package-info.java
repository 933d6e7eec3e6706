/// A cluster's feature level, the releases of its nodes and its root certificates.
@NullMarked
package dev.skein.model.cluster;

import org.jspecify.annotations.NullMarked;
