/// Services and their tasks. A change of a service takes this way through the packages below:
///
/// 1. `admission` checks the spec and stores it as the user wrote it.
/// 2. `reconcile` gives the service its slots, `restart` keeps each slot running, and `update`
///    replaces the tasks of older revisions. The scheduler in `manager.plan.schedule` finds their
///    nodes.
/// 3. `query` tells clients whether the service has converged, and why not.
///
/// Deployments and rollbacks take their specs through `protection`, which keeps access control,
/// backup schedules and standbys.
///
/// Updates and drains ask `DisruptionBudget` before they stop a healthy replica. The budget follows
/// from task states alone, so all planners and all leaders get the same answer.
///
/// Services that share a namespace get one node (`SharedVolumeAffinity`). `NamespaceAffinity`
/// assigns a joining task only beside an owner that has started, and `SharedNamespacePlanner`
/// replaces the joining task when its owner ends.
@NullMarked
package dev.skein.manager.service;

import org.jspecify.annotations.NullMarked;
