/// Finds the leader, and keeps the session with it.
@NullMarked
package dev.skein.worker.agent.session;

import org.jspecify.annotations.NullMarked;
