/// Virtual machines. A live migration is a `VolumeJob` that does not stop its task.
///
/// 1. `MigrationRules` decides whether and where a VM can migrate, and `MigrationSteps` takes the
///    job up to FINISHING. The target builds its QEMU from the leader's order.
/// 2. The target's last report makes `VolumeReportWriter` commit the job's SWITCHING and the task's
///    new node in one change set. An assigned task changes its node in no other way. The guest is
///    paused meanwhile, so no planner takes part.
///
/// An empty kept disk takes its replica's latest copy, and `VolumeClaimPlanner` sends the task to
/// the node of that copy (`KeptDisks`).
@NullMarked
package dev.skein.manager.vm;

import org.jspecify.annotations.NullMarked;
