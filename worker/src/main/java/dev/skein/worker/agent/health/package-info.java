/// Decides from the results of probes whether a task is healthy.
@NullMarked
package dev.skein.worker.agent.health;

import org.jspecify.annotations.NullMarked;
