/// The node's side of routes. It passes their settings, keys and password files from the leader to
/// the mesh. They bypass the agent's journal, and an encrypted copy serves a start without
/// managers.
@NullMarked
package dev.skein.worker.route;

import org.jspecify.annotations.NullMarked;
