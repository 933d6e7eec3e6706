/// A node's volumes. `store` has their directories, and `job` does the node's part of moves,
/// backups, restores, standbys and failovers.
///
/// 1. `VolumeJobExecutor` takes the leader's orders. `JobStep` lists the repeatable steps of each
///    phase, and `VolumeJobStateMachine` decides which step runs and what is reported.
/// 2. `VolumeStaging` seals, stages and retires volumes by renames. `round` carries the data over
///    the port of `worker.transfer`. `restic` writes and reads backups, with the help of `copy`.
/// 3. The source's seal is on its disk, where `VolumeGuard` reads it for each container. Only an
///    order that shows the job as undone lifts the seal, and never the absence of an order.
/// 4. A standby is a job that repeats (`StandbySteps`). Its node fetches each round through
///    `round`, `freeze` stops the owner's tasks for the round's instant, and `standby` computes and
///    applies the changes. A move or a failover displaces the rounds, and takes the copy only when
///    it switches. `lease` keeps the former owner from serving after a failover.
/// 5. `checkpoint` fills the `CheckpointStore`, and a restore's staging directory from it.
@NullMarked
package dev.skein.worker.volume;

import org.jspecify.annotations.NullMarked;
