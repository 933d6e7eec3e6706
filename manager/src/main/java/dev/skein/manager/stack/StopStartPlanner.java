package dev.skein.manager.stack;

import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StopStartOrder;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Carries out the stops, starts and restarts of stacks, so that they end without their client.
/// Each service of such a request has the same [StopStartOrder] until the last one has had its
/// turn.
public final class StopStartPlanner implements Planner {
  /// A dependency's health also changes with the time.
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  // The services with orders. This index is derived from the state.
  private final Set<String> ordered = new TreeSet<>();

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    ordered.addAll(dirty.services());
    var groups = new LinkedHashMap<StopStartOrder, List<Service>>();
    for (var id : List.copyOf(ordered)) {
      var service = state.service(id);
      if (service == null || !service.hasOrder() || service.getPendingDelete()) {
        ordered.remove(id);
      } else {
        groups.computeIfAbsent(service.getOrder(), _ -> new ArrayList<>()).add(service);
      }
    }
    var changes = new ArrayList<Change>();
    var wakes = new ArrayList<Wakeup>();
    groups.forEach((order, services) -> {
      changes.addAll(next(state, order, services, now));
      wakes.add(
          new Wakeup(new DirtyKey.OfService(services.getFirst().getId()), now.plus(LOOK_AGAIN)));
    });
    return new Plan(changes, wakes);
  }

  private static List<Change> next(
      ClusterState state, StopStartOrder order, List<Service> services, Instant now) {
    List<Change> steps;
    try {
      steps = new StopStartSteps(state, order, services, now).changes();
    } catch (Rejection hasCanaries) {
      // An update with canaries has begun since the request, and is the later wish.
      return reorder(services, null);
    }
    if (!steps.isEmpty()) {
      return steps;
    }
    if (!order.getStop()) {
      return services.stream().anyMatch(Service::getStopped) ? List.of() : reorder(services, null);
    }
    if (services.stream().allMatch(service -> StopStartSteps.isDown(state, service))) {
      return reorder(services, order.getStart() ? order.toBuilder().clearStop().build() : null);
    }
    return List.of();
  }

  /// Gives the services another order, or none.
  static List<Change> reorder(Collection<Service> services, @Nullable StopStartOrder order) {
    return services.stream()
        .filter(service -> order == null ? service.hasOrder() : !order.equals(service.getOrder()))
        .map(Service::toBuilder)
        .map(service -> order == null ? service.clearOrder() : service.setOrder(order))
        .map(service -> ChangeSets.update(service.build()))
        .toList();
  }
}
