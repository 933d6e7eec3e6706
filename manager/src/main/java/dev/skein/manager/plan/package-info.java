/// The parts that planners share: dirty keys, plans and wakeups. `loop.Planners` lists the
/// planners, which are in the packages below and in those of the features.
@NullMarked
package dev.skein.manager.plan;

import org.jspecify.annotations.NullMarked;
