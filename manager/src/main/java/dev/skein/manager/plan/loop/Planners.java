package dev.skein.manager.plan.loop;

import dev.skein.manager.capacity.rearrange.RearrangePlanner;
import dev.skein.manager.image.plan.ImagePlanner;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.allocate.AddressPlanner;
import dev.skein.manager.plan.allocate.AllocatePlanner;
import dev.skein.manager.plan.cluster.FeaturePlanner;
import dev.skein.manager.plan.cluster.RotationPlanner;
import dev.skein.manager.plan.reap.ReapPlanner;
import dev.skein.manager.plan.reap.VersionPlanner;
import dev.skein.manager.plan.schedule.Requirements;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.service.reconcile.CronJobPlanner;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.restart.EvictPlanner;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.restart.SharedNamespacePlanner;
import dev.skein.manager.service.update.UpdatePlanner;
import dev.skein.manager.stack.StackPlanner;
import dev.skein.manager.volume.plan.BackupPlanner;
import dev.skein.manager.volume.plan.ClaimPlanner;
import dev.skein.manager.volume.plan.DrainPlanner;
import dev.skein.manager.volume.plan.VolumeJobPlanner;
import dev.skein.manager.volume.plan.VolumeJobReaper;
import dev.skein.model.Features;
import dev.skein.state.IdSource;
import java.util.List;

/// The planners in running order.
public final class Planners {
  private Planners() {}

  /// Creates planners for one [ControlCore] or [ControlLoop].
  ///
  /// @param ids creates the ids of new objects
  public static List<Planner> create(IdSource ids) {
    var tasks = new TaskFactory(ids);
    var claims =
        new ClaimPlanner((service, node) -> Requirements.of(service).constraintsHold(node));
    return List.of(
        new FeaturePlanner(Features.PROGRAM),
        new VolumeJobPlanner(tasks, claims),
        claims,
        new VolumeJobReaper(),
        new RotationPlanner(),
        new AllocatePlanner(),
        new AddressPlanner(),
        new CronJobPlanner(),
        new ReconcilePlanner(tasks),
        new RearrangePlanner(tasks, ids),
        new RestartPlanner(tasks),
        new DrainPlanner(ids),
        new EvictPlanner(tasks),
        new UpdatePlanner(tasks),
        new SharedNamespacePlanner(tasks),
        new SchedulePlanner(),
        new BackupPlanner(ids),
        new ReapPlanner(),
        new VersionPlanner(),
        new ImagePlanner(),
        new StackPlanner(ids));
  }
}
