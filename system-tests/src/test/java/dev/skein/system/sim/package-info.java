/// A whole cluster in one thread: real planners, dispatcher and agents over simulated time,
/// network, log and processes. One seed decides everything, so any failure can be replayed.
@NullMarked
package dev.skein.system.sim;

import org.jspecify.annotations.NullMarked;
