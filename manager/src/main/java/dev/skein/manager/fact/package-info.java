/// What follows from the state alone, for planners, admission, queries and sessions alike.
@NullMarked
package dev.skein.manager.fact;

import org.jspecify.annotations.NullMarked;
