/// Does a node's part in moves, backups, restores, migrations and standbys, and answers the
/// leader's queries about volumes. `VolumeJobScheduler` and `VolumeJobStateMachine` decide, and
/// `VolumeJobExecutor` performs their effects.
@NullMarked
package dev.skein.worker.volume.job;

import org.jspecify.annotations.NullMarked;
