/// Overlay networks as the managers see them: which exist, their addresses and members, and what
/// each node is told of them.
@NullMarked
package dev.skein.manager.session.network;

import org.jspecify.annotations.NullMarked;
