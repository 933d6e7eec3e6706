/// The interface of the work that runs only on the leader, and a manager's settings.
@NullMarked
package dev.skein.manager.leader;

import org.jspecify.annotations.NullMarked;
