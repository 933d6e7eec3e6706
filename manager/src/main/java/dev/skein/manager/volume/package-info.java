/// Volumes. A replica returns to the node of its claim (`VolumeLocator`). Without a claim,
/// `UnclaimedVolumes` looks at other services' claims and at the volumes that the nodes list.
///
/// A move, a backup, a restore and a migration are each a `VolumeJob`, which covers a
/// `VolumeGroup`.
///
/// 1. A user (`service`, `backup`), `VolumeBackupPlanner` or `DrainMovePlanner` begins the job
///    through `VolumeJobRules`. An unfinished job holds its volumes in the state's `UniqueClaims`,
///    so no second job can be committed.
/// 2. `VolumeFeed` sends each node the jobs in which the node has work. A node gets a repository's
///    secrets only while it runs restic.
/// 3. `VolumeReportWriter` commits the nodes' reports, and `VolumeJobPlanner` advances the phase.
///    It stops the tasks, and `VolumeJobBlocks` keeps their successors waiting. Progress stays in
///    the leader's memory.
/// 4. The commit of SWITCHING changes the owner. A plan's changes may be committed one by one, so
///    the planner runs before all planners that change tasks or claims. The claims follow only a
///    stored SWITCHING, and DONE follows only stored claims.
///
/// A standby is a job that stays in COPYING, beside the other jobs on its volumes.
///
/// 1. `VolumeStandbyPlanner` begins it for each group that `VolumeStandbys` names, on a node that
///    `StandbyTargets` chooses. A standby never changes its nodes or volumes: a new one replaces
///    it.
/// 2. Its node times the rounds. `RoundReports` dates each by the leader's clock. The commit wakes
///    no planner, page or search for problems, and changes no order.
/// 3. A failover is a restore that takes the standby's copy. A user or the planner begins it
///    through `FailoverRules`. The nodes' lease keeps the former owner from serving (`lease`).
/// 4. A move to the standby's node takes the copy too. Each job that moves or replaces the volumes
///    ends their standbys in SWITCHING, and `StandbySuccession` begins the next one with a complete
///    copy. `HandOverRules` says when the leader makes such a move by itself.
///
/// A checkpoint is a job with only a source, and a return to it is a restore with `checkpoint_id`.
/// `CheckpointRules` makes both. Only the nodes' inventories list checkpoints.
///
/// The history of backups is their finished jobs (`VolumeBackupStates`). A restore reads the
/// snapshots from the repository, because the state may be older than they are.
@NullMarked
package dev.skein.manager.volume;

import org.jspecify.annotations.NullMarked;
