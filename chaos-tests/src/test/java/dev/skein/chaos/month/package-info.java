/// The month: thirty days of faults and chores on one cluster, judged from outside.
@NullMarked
package dev.skein.chaos.month;

import org.jspecify.annotations.NullMarked;
