/// Backs up and restores the cluster's state. A `ClusterBackup` is a snapshot that is encrypted
/// with a passphrase. `RestoredState` makes it the first snapshot of a new Raft group, which old
/// managers can't write to. An old manager becomes a worker when its agent reaches the new leader.
@NullMarked
package dev.skein.manager.backup;

import org.jspecify.annotations.NullMarked;
