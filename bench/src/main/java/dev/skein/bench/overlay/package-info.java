/// Measures overlay networks.
@NullMarked
package dev.skein.bench.overlay;

import org.jspecify.annotations.NullMarked;
