/// Finds nodes for tasks, and explains why there are none.
@NullMarked
package dev.skein.manager.plan.schedule;

import org.jspecify.annotations.NullMarked;
