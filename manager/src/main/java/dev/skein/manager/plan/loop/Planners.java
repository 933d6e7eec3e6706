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
import dev.skein.manager.singleton.lease.SingletonLeasePlanner;
import dev.skein.manager.stack.StackPlanner;
import dev.skein.manager.stack.StopStartPlanner;
import dev.skein.manager.tunnel.plan.TunnelPlanner;
import dev.skein.manager.volume.plan.DrainMovePlanner;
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

/// The planners in running order.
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
    var claims = new VolumeClaimPlanner();
    return List.of(
        new OwnerPlanner(),
        new FeatureLevelPlanner(FeatureLevels.PROGRAM),
        // Before any planner of tasks, so that it acts only on what is committed.
        new SingletonLeasePlanner(grants),
        new NodeConditionPlanner(),
        new ManagerReplacementPlanner(),
        new LostTaskPlanner(),
        new VolumeJobPlanner(tasks, claims),
        claims,
        new VolumeClaimReaper(),
        new VolumeStandbyPlanner(ids),
        new VolumeJobReaper(),
        new CaRotationPlanner(),
        new TunnelPlanner(),
        new FloatingPlanner(),
        new FloatingJobPlanner(),
        new PortPlanner(),
        new SlotIdentityPlanner(),
        new StopStartPlanner(),
        new CronJobPlanner(),
        new ReconcilePlanner(tasks),
        new RearrangePlanner(tasks, ids),
        new AutopilotSpreadPlanner(ids),
        new RestartPlanner(tasks),
        new DrainMovePlanner(ids),
        new EvictPlanner(tasks),
        new UpdatePlanner(tasks),
        new SickNodePlanner(tasks),
        new SharedNamespacePlanner(tasks),
        // New tasks get their addresses in the same round, so that all compete for nodes together.
        new AddressPlanner(),
        new SchedulePlanner(),
        new RevisionPlanner(),
        new VolumeBackupPlanner(ids),
        new ReapPlanner(),
        new SecretVersionReaper(),
        new ImagePlanner(),
        new RegistryCopyPlanner(),
        new StackPlanner(ids));
  }
}
