/// Encryption between nodes: one WireGuard tunnel that carries all their traffic.
///
/// 1. `TunnelRules` admits the setting if every node that is not down can take part.
/// 2. `TunnelPlanner` begins the phase PREPARING, and `TunnelFeed` tells every node its peers.
/// 3. The nodes report their keys, and which peers do not answer. Once `TunnelProgress` finds
///    nothing to wait for, the planner sets the phase ON. Only the setting ends that phase.
///
/// A new cluster begins in the phase ON. If its founder can't encrypt, it has the setting but stays
/// OFF, and no other machine can join until the steps above are complete. An upgraded cluster takes
/// those steps without the setting while `AutomaticEncryption` finds no risk, and gets it last.
@NullMarked
package dev.skein.manager.tunnel;

import org.jspecify.annotations.NullMarked;
