/// Finds a stack's single points of failure, and the settings of its Compose file that remove them.
/// `WeakPoints` gathers those of the cluster and of each `ExaminedService`: of its tasks, its
/// placement and its volumes. A problem is wrong now, while a weak point awaits a failure.
@NullMarked
package dev.skein.manager.stack.weakpoint;

import org.jspecify.annotations.NullMarked;
