/// The agent's side of routes: takes their settings, keys and password files from the leader to the
/// mesh, and keeps a sealed copy for a start without managers.
@NullMarked
package dev.skein.worker.route;

import org.jspecify.annotations.NullMarked;
