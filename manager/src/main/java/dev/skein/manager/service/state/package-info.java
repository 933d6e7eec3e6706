/// What follows from the state alone, for planners, admission, queries and sessions alike.
@NullMarked
package dev.skein.manager.service.state;

import org.jspecify.annotations.NullMarked;
