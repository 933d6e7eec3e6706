/// The settings of the tasks' logs, searches in the logs, and a follower's positions.
@NullMarked
package dev.skein.model.log;

import org.jspecify.annotations.NullMarked;
