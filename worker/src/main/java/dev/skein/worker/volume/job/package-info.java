/// A node's part in moves, backups and restores of volumes, and its answers about them.
///
/// `VolumeJobExecutor` passes the leader's orders to `VolumeJobScheduler`, which runs a
/// `VolumeJobStateMachine` for each job. The state machine starts the `Step`s of the job's phase,
/// and `VolumeStepExecutor` performs them.
@NullMarked
package dev.skein.worker.volume.job;

import org.jspecify.annotations.NullMarked;
