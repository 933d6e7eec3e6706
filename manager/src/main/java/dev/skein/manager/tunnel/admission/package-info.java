/// Validates the tunnel's settings, and the nodes and ports that must fit them.
@NullMarked
package dev.skein.manager.tunnel.admission;

import org.jspecify.annotations.NullMarked;
