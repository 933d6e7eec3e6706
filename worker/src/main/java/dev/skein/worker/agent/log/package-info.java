/// Sends the tasks' logs to the leader.
@NullMarked
package dev.skein.worker.agent.log;

import org.jspecify.annotations.NullMarked;
