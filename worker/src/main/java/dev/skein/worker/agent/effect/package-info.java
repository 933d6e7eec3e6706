/// Carries out the effects of the tasks' state machines on a runtime.
@NullMarked
package dev.skein.worker.agent.effect;

import org.jspecify.annotations.NullMarked;
