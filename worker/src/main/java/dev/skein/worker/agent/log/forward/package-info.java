/// Forwards the lines of tasks and the requests of routes to a syslog receiver.
@NullMarked
package dev.skein.worker.agent.log.forward;

import org.jspecify.annotations.NullMarked;
