/// Forwards the tasks' lines to a syslog receiver.
@NullMarked
package dev.skein.worker.agent.log.forward;

import org.jspecify.annotations.NullMarked;
