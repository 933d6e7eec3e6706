/// The state machine of one task: pure transitions from events to effects.
@NullMarked
package dev.skein.worker.agent.task;

import org.jspecify.annotations.NullMarked;
