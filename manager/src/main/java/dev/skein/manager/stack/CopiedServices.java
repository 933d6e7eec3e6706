package dev.skein.manager.stack;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/// Stops the services of a restored copy, and starts them when it becomes the real cluster.
public final class CopiedServices implements Planner {
  /// Counting at least this much for each service also limits the number of changes in a round.
  private static final int SERVICE_BYTES_MIN = 1 << 10;

  /// Returns the ids of the services that a restore of this state must start once it is no copy.
  /// Those that a user had stopped stay stopped.
  public static List<String> toStartLater(ClusterState backup, boolean isCopy) {
    var ids = new TreeSet<>(backup.clusterOrEmpty().getRestoration().getStoppedServiceIdsList());
    if (isCopy) {
      backup.services().values().stream()
          .filter(service -> !service.getStopped() || service.getOrder().getStart())
          .map(Service::getId)
          .forEach(ids::add);
    }
    return List.copyOf(ids);
  }

  /// Returns the changes that stop all services, and end the deployments that could start one.
  public static List<Change> stopAll(ClusterState state) {
    var changes = new ArrayList<Change>();
    for (var service : state.services().values()) {
      changes.add(
          ChangeSets.update(
              service.getStopped()
                  ? service.toBuilder().clearOrder().build()
                  : StopStartSteps.stopped(state, service)));
    }
    for (var stack : state.objects(Kinds.STACK).values()) {
      if (Stacks.isDeploying(stack)) {
        var ended = stack.toBuilder();
        ended
            .getRevisionsBuilder(stack.getRevisionsCount() - 1)
            .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
            .setMessage("the cluster was copied during the deployment");
        changes.add(ChangeSets.update(Kinds.STACK, ended.build()));
      }
    }
    return changes;
  }

  /// Each round changes the cluster, which causes the next one.
  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var cluster = state.clusterOrEmpty();
    var ids = cluster.getRestoration().getStoppedServiceIdsList();
    if (ids.isEmpty() || ClusterCopy.is(cluster)) {
      return Plan.builder().build();
    }
    var changes = new ArrayList<Change>();
    var done = 0;
    for (var bytes = 0; done < ids.size() && bytes < StackPlanner.STEP_BYTES; done++) {
      var service = state.service(ids.get(done));
      if (service != null && service.getStopped()) {
        changes.add(ChangeSets.update(StopStartSteps.resume(service.toBuilder(), now).build()));
        bytes += Math.max(service.getSerializedSize(), SERVICE_BYTES_MIN);
      }
    }
    var rest = cluster.toBuilder();
    rest.getRestorationBuilder()
        .clearStoppedServiceIds()
        .addAllStoppedServiceIds(ids.subList(done, ids.size()));
    changes.add(ChangeSets.update(rest.build()));
    return new Plan(changes, List.of());
  }
}
