/// Stacks. The client sends specs, so no daemon opens a path that a Compose file names.
///
/// 1. `DefinitionBuilder` turns the request into a `StackDefinition`, which has the specs and the
///    ids of the versions of secrets and configs.
/// 2. `DeploymentDryRun` takes all steps on a copy of the state through the real admission, which
///    yields the errors and the changes. The definition and the versions are committed first, and
///    the `Stack` with its new revision last.
/// 3. `StackPlanner` takes the same steps (`ResourceSteps`, `ServiceDeployStep`) as
///    `DeploymentTracker` finds them due. A service's `DeploymentMark` records its step in the same
///    change, so a new leader needs nothing else. Each step also writes the stack, so the step
///    conflicts with a user's newer request.
/// 4. `OrphanedServices` keeps a service that has left the file from running beside its successor.
///
/// A definition has the protections that were added outside its file, and `StackProtections` stores
/// the file's own specs beside it. A rollback stores its `RollbackDefinition`, for which
/// `RestorePoint` has recorded how the last successful revision ran.
///
/// While a revision has `awaited`, the planner takes only `CheckpointSteps` for the volumes that
/// `CheckpointCoverage` finds, or for a rollback `RevertSteps`, whose jobs `VolumeJobPlanner`
/// holds.
///
/// A revision with `copy` awaits `CopySteps` instead, whose jobs `CopyAdmission` has drafted with
/// the package `copy`.
///
/// `EditAdmission` changes a service or a secret as its command would, and records a revision in
/// the same commit. The planner then only waits for the changed services.
///
/// `ExpiringStacks` removes a stack at its expiry. If its volumes go too, the `Stack` stays until
/// `StackVolumeSweeper` has had the nodes set aside all that `StackVolumes` finds.
///
/// A stop or a start keeps its progress in the services alone: the client repeats one request, and
/// `StopStartSteps` takes the steps that are due. `StackRuns` creates the job of `stack run`
/// together with its only task. The task starts once the client has attached, and the job is
/// removed when the client stops renewing it.
@NullMarked
package dev.skein.manager.stack;

import org.jspecify.annotations.NullMarked;
