package dev.skein.manager.plan.loop;

import dev.skein.manager.access.plan.OwnerPlanner;
import dev.skein.manager.capacity.rearrange.AutopilotSpreadPlanner;
import dev.skein.manager.capacity.rearrange.RearrangePlanner;
import dev.skein.manager.capacity.rearrange.SickNodePlanner;
import dev.skein.manager.floating.plan.FloatingJobPlanner;
import dev.skein.manager.floating.plan.FloatingPlanner;
import dev.skein.manager.image.plan.ImagePlanner;
import dev.skein.manager.image.plan.RegistryCopyPlanner;
import dev.skein.manager.node.plan.ManagerReplacementPlanner;
import dev.skein.manager.node.plan.NodeConditionPlanner;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.allocate.AddressPlanner;
import dev.skein.manager.plan.allocate.PortPlanner;
import dev.skein.manager.plan.allocate.SlotIdentityPlanner;
import dev.skein.manager.plan.cluster.CaRotationPlanner;
import dev.skein.manager.plan.cluster.FeatureLevelPlanner;
import dev.skein.manager.plan.reap.ReapPlanner;
import dev.skein.manager.plan.reap.SecretVersionReaper;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.restart.EvictPlanner;
import dev.skein.manager.service.restart.LostTaskPlanner;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.restart.SharedNamespacePlanner;
import dev.skein.manager.service.update.RevisionPlanner;
import dev.skein.manager.service.update.UpdatePlanner;
import dev.skein.manager.singleton.lease.LeaseGrants;
import dev.skein.manager.singleton.lease.LostWriterPlanner;
import dev.skein.manager.singleton.lease.SingletonLeasePlanner;
import dev.skein.manager.stack.CopiedServices;
import dev.skein.manager.stack.OutsideDataPlanner;
import dev.skein.manager.stack.RemovedRoutePlanner;
import dev.skein.manager.stack.StackPlanner;
import dev.skein.manager.stack.StopStartPlanner;
import dev.skein.manager.tunnel.plan.TunnelPlanner;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.plan.SharePlanner;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import dev.skein.manager.volume.plan.VolumeClaimReaper;
import dev.skein.manager.volume.plan.VolumeJobPlanner;
import dev.skein.manager.volume.plan.VolumeJobReaper;
import dev.skein.manager.volume.plan.VolumeStandbyPlanner;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.state.IdSource;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/// The planners in running order, grouped into phases. Each sees the changes of those before it.
public final class Planners {
  private Planners() {}

  /// Creates planners for a leader whose clock never jumps, and that renews no lease.
  public static List<Planner> create(IdSource ids) {
    return create(ids, new LeaseGrants(UnaryOperator.identity()));
  }

  /// Creates planners for one [ControlCore] or [ControlLoop].
  ///
  /// @param ids creates the ids of new objects
  public static List<Planner> create(IdSource ids, LeaseGrants grants) {
    var tasks = new TaskFactory(ids);
    return Stream.of(
            observeCluster(grants),
            trackData(tasks, ids),
            prepareNetworks(),
            fillSlots(tasks),
            replaceTasks(tasks, ids),
            placeTasks(),
            maintain(ids),
            deployStacks(ids))
        .flatMap(List::stream)
        .toList();
  }

  /// Records owners, the feature level, leases and the conditions of nodes, and takes back lost
  /// tasks. Leases come before any planner of tasks, so that they depend only on what is committed.
  private static List<Planner> observeCluster(LeaseGrants grants) {
    return List.of(
        new OwnerPlanner(),
        new FeatureLevelPlanner(FeatureLevels.PROGRAM),
        new SingletonLeasePlanner(grants),
        new NodeConditionPlanner(),
        new ManagerReplacementPlanner(),
        new LostTaskPlanner());
  }

  /// Advances volume jobs and records where data is, before any task is replaced or placed.
  private static List<Planner> trackData(TaskFactory tasks, IdSource ids) {
    var claims = new VolumeClaimPlanner();
    return List.of(
        new SharePlanner(),
        new LostWriterPlanner(),
        new VolumeJobPlanner(tasks, claims),
        claims,
        new VolumeClaimReaper(),
        new VolumeStandbyPlanner(ids),
        new VolumeJobReaper());
  }

  /// Prepares certificates, tunnels, floating IPs, ports and the addresses that slots keep.
  private static List<Planner> prepareNetworks() {
    return List.of(
        new CaRotationPlanner(),
        new TunnelPlanner(),
        new FloatingPlanner(),
        new FloatingJobPlanner(),
        new PortPlanner(),
        new SlotIdentityPlanner());
  }

  /// Decides which services run, and gives each its slots.
  private static List<Planner> fillSlots(TaskFactory tasks) {
    return List.of(
        new CopiedServices(),
        new StopStartPlanner(),
        new CronJobPlanner(),
        new ReconcilePlanner(tasks));
  }

  /// Replaces the tasks of filled slots. Each planner gives `Successors` a reason.
  private static List<Planner> replaceTasks(TaskFactory tasks, IdSource ids) {
    return List.of(
        new RearrangePlanner(tasks, ids),
        new AutopilotSpreadPlanner(ids),
        new RestartPlanner(tasks),
        new DrainMovePlanner(ids),
        new EvictPlanner(tasks),
        new UpdatePlanner(tasks),
        new SickNodePlanner(tasks),
        new SharedNamespacePlanner(tasks));
  }

  /// Gives new tasks their addresses and nodes in the same round, so that all compete for nodes
  /// together.
  private static List<Planner> placeTasks() {
    return List.of(new AddressPlanner(), new SchedulePlanner());
  }

  /// Updates the revisions of tasks, schedules backups, removes what is unused, and distributes
  /// images.
  private static List<Planner> maintain(IdSource ids) {
    return List.of(
        new RevisionPlanner(),
        new VolumeBackupPlanner(ids),
        new ReapPlanner(),
        new SecretVersionReaper(),
        new OutsideDataPlanner(),
        new ImagePlanner(),
        new RegistryCopyPlanner());
  }

  /// Advances deployments, judging by everything that this round has decided.
  private static List<Planner> deployStacks(IdSource ids) {
    return List.of(new RemovedRoutePlanner(), new StackPlanner(ids));
  }
}
