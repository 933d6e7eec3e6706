/// Tells nodes the phase of the tunnel and their peers.
@NullMarked
package dev.skein.manager.tunnel.session;

import org.jspecify.annotations.NullMarked;
