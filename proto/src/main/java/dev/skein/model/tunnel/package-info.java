/// The names and defaults of the tunnel between nodes.
@NullMarked
package dev.skein.model.tunnel;

import org.jspecify.annotations.NullMarked;
