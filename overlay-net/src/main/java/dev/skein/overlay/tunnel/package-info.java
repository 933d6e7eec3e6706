/// A node's end of the WireGuard tunnel between all nodes. `Tunnel` takes the leader's
/// `TunnelTable`. `TunnelTraffic` says what belongs into the `TunnelLink`, `TunnelRoutes` leads it
/// there, and `PeerPaths` finds the way to each peer.
@NullMarked
package dev.skein.overlay.tunnel;

import org.jspecify.annotations.NullMarked;
