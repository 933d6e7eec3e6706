/// Removes finished tasks, deleted services and unused revisions.
@NullMarked
package dev.skein.manager.plan.reap;

import org.jspecify.annotations.NullMarked;
