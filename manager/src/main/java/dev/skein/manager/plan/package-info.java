/// The parts that planners share: dirty keys, plans and wakes. The planners are in the packages
/// below.
@NullMarked
package dev.skein.manager.plan;

import org.jspecify.annotations.NullMarked;
