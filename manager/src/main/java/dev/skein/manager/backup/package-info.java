/// Makes scheduled backups, and the state that a restored swarm begins with.
@NullMarked
package dev.skein.manager.backup;

import org.jspecify.annotations.NullMarked;
