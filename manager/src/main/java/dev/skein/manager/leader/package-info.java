/// Work of the leader that acts outside the state, such as writing backups, and the settings that
/// it needs.
@NullMarked
package dev.skein.manager.leader;

import org.jspecify.annotations.NullMarked;
