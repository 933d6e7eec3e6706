package dev.skein.manager.service.autoscale;

import dev.skein.manager.capacity.stats.StatsView;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.Map;

/// The measured demand for a service.
///
/// @param running number of running replicas
/// @param measured number of running replicas with known CPU usage
/// @param cpu CPU usage of the measured replicas, added up; each in percent of what a replica is
///   given
/// @param connections open connections and routes' requests in all meshes, including waiting ones
/// @param perSecond requests per second, and connections in which no mesh counts requests
/// @param waiting whether a client waits for a first replica
/// @param complete whether every ready node's mesh is included
record ScalingMetrics(
    int running,
    int measured,
    double cpu,
    double connections,
    double perSecond,
    boolean waiting,
    boolean complete) {
  private static final long ONE_CPU = 1_000_000_000;

  /// @param fresh the nodes' fresh reports, by node id
  /// @param wanted whether a mesh reported that a client waits for the service
  static ScalingMetrics of(
      ClusterState state, Service service, Map<String, NodeStats> fresh, boolean wanted) {
    var running = 0;
    var measured = 0;
    var cpu = 0.0;
    for (var task : state.tasksOfService(service.getId())) {
      if (!TaskStates.isRunning(task) || !TaskStates.wantsToRun(task)) {
        continue;
      }
      running++;
      var nanoCpus = nanoCpus(task, fresh);
      if (nanoCpus >= 0) {
        measured++;
        cpu += 100.0 * nanoCpus / given(service, task);
      }
    }
    var traffic = StatsView.traffic(service.getId(), fresh);
    return new ScalingMetrics(
        running,
        measured,
        cpu,
        traffic == null ? 0 : traffic.getOpen(),
        traffic == null ? 0 : perSecond(traffic),
        wanted || (traffic != null && traffic.getWaiting() > 0),
        isComplete(state, fresh));
  }

  /// Counts requests, and the connections that carry none.
  static double perSecond(ServiceTraffic traffic) {
    return traffic.getRequestsPerSecond()
        + Math.max(0, traffic.getConnectionsPerSecond() - traffic.getHttpConnectionsPerSecond());
  }

  private static long nanoCpus(Task task, Map<String, NodeStats> fresh) {
    var stats = fresh.get(task.getNodeId());
    if (stats != null) {
      for (var each : stats.getTasksList()) {
        if (each.getTaskId().equals(task.getId())) {
          return each.getNanoCpus();
        }
      }
    }
    return -1;
  }

  /// Nano-CPUs that one replica may count on: its reservation, else its limit, else one CPU.
  private static long given(Service service, Task task) {
    var resources = SpecRevisions.template(service, task.getSpecVersion()).getResources();
    if (resources.getReservations().getNanoCpus() > 0) {
      return resources.getReservations().getNanoCpus();
    }
    return resources.getLimits().getNanoCpus() > 0 ? resources.getLimits().getNanoCpus() : ONE_CPU;
  }

  private static boolean isComplete(ClusterState state, Map<String, NodeStats> fresh) {
    return state.nodes().values().stream()
        .filter(NodeStates::isReady)
        .allMatch(node -> fresh.containsKey(node.getId()));
  }

  /// Whether clients use the service or wait for it.
  boolean isUsed() {
    return waiting || connections > 0 || perSecond > 0;
  }
}
