/// Advances the phase of the tunnel.
@NullMarked
package dev.skein.manager.tunnel.plan;

import org.jspecify.annotations.NullMarked;
