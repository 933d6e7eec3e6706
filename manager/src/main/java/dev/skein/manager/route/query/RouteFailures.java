package dev.skein.manager.route.query;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteFailure;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The latest causes of the statuses 502, 503 and 504 at each route, and its ejected replicas, from
/// all nodes' reports.
final class RouteFailures {
  private static final int SHOWN_MAX = 4;

  private final Map<List<String>, List<RouteFailure>> byRoute = new HashMap<>();
  private final Map<List<String>, Set<String>> ejected = new HashMap<>();

  RouteFailures(ClusterState state, Map<String, NodeStats> stats, Instant now) {
    for (var node : state.nodes().values()) {
      var report = stats.getOrDefault(node.getId(), NodeStats.getDefaultInstance());
      for (var route : report.getRoutesList()) {
        var key = List.of(route.getServiceId(), route.getHost() + route.getPath());
        for (var taskId : route.getEjectedTaskIdsList()) {
          ejected.computeIfAbsent(key, _ -> new HashSet<>()).add(taskId);
        }
        for (var told : route.getFailuresList()) {
          var failure =
              RouteFailure.newBuilder()
                  .setTime(Times.timestamp(now.minus(Times.duration(told.getAge()))))
                  .setStatus(told.getStatus())
                  .setCause(told.getCause())
                  .setDetail(told.getDetail())
                  .setCount(told.getCount())
                  .setNode(NodeNames.of(node))
                  .setTaskId(told.getTaskId());
          byRoute.computeIfAbsent(key, _ -> new ArrayList<>()).add(failure.build());
        }
      }
    }
  }

  /// Returns the replicas that any node keeps ejecting. A report may name any task, so only those
  /// that now serve the route count.
  List<Task> ejected(RouteReplicas replicas, Route route) {
    var ids = ejected.get(List.of(replicas.service().getId(), Routes.address(route)));
    return ids == null
        ? List.of()
        : replicas.tasks().stream()
            .filter(task -> ids.contains(task.getId()))
            .sorted(Comparator.comparingInt(Task::getSlot).thenComparing(Task::getId))
            .toList();
  }

  /// Returns one entry for each status and cause, the latest first.
  List<RouteFailure> of(String serviceId, Route route) {
    var merged = new LinkedHashMap<String, RouteFailure>();
    byRoute.getOrDefault(List.of(serviceId, Routes.address(route)), List.of()).stream()
        .sorted(Comparator.comparing(RouteFailure::getTime, Times::compare).reversed())
        .forEach(each ->
            merged.merge(
                each.getStatus() + each.getCause(),
                each,
                (later, other) ->
                    later.toBuilder().setCount(later.getCount() + other.getCount()).build()));
    return merged.values().stream().limit(SHOWN_MAX).toList();
  }
}
