package dev.skein.manager.capacity.stats;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeSample;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSample;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.StatsResponse;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSample;
import dev.skein.proto.v1.TaskStats;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Combines the cluster's state with its resource usage, for users. Pure; lives for one answer.
public final class StatsView {
  private final ReadScope scope;
  private final ClusterState state;
  private final Map<String, NodeStats> fresh;
  private final Map<String, TaskStats> tasks = new HashMap<>();
  private final StatsResponse.Builder response = StatsResponse.newBuilder();

  /// @param fresh the nodes' fresh reports, by node id
  public StatsView(ReadScope scope, Map<String, NodeStats> fresh) {
    this.scope = scope;
    this.state = scope.state();
    this.fresh = fresh;
    fresh.forEach((nodeId, stats) -> {
      for (var task : stats.getTasksList()) {
        var known = state.task(task.getTaskId());
        // Nodes may only report on their own tasks.
        if (known != null && known.getNodeId().equals(nodeId)) {
          tasks.put(task.getTaskId(), task);
        }
      }
    });
  }

  /// Returns the stats of all nodes and services, without tasks.
  public StatsResponse ofCluster() {
    state.nodes().values().forEach(this::add);
    state.services().values().stream().filter(scope::sees).forEach(this::add);
    return response.build();
  }

  /// Returns the stats of a node and its tasks.
  public StatsResponse of(Node node) {
    add(node);
    state.tasksOfNode(node.getId()).forEach(this::add);
    return response.build();
  }

  /// Returns the stats of a service and its tasks.
  public StatsResponse of(Service service) {
    add(service);
    state.tasksOfService(service.getId()).forEach(this::add);
    return response.build();
  }

  private void add(Node node) {
    var sample =
        NodeSample.newBuilder()
            .setNodeId(node.getId())
            .setHostname(node.getDescription().getHostname())
            .setCapacity(node.getDescription().getResources());
    for (var task : state.tasksOfNode(node.getId())) {
      sample.setRunningTasks(
          sample.getRunningTasks() + (TaskStates.isRunning(task) && scope.sees(task) ? 1 : 0));
    }
    var stats = fresh.get(node.getId());
    if (stats != null) {
      sample.setUsage(stats.getNode());
    }
    response.addNodes(sample);
  }

  private void add(Service service) {
    var sample =
        ServiceSample.newBuilder()
            .setServiceId(service.getId())
            .setName(service.getSpec().getName());
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.isRunning(task)) {
        sample.setRunningTasks(sample.getRunningTasks() + 1);
        var usage = tasks.get(task.getId());
        if (usage != null) {
          sample
              .setNanoCpus(sample.getNanoCpus() + usage.getNanoCpus())
              .setMemoryBytes(sample.getMemoryBytes() + usage.getMemoryBytes());
        }
      }
    }
    var traffic = traffic(service.getId(), fresh);
    if (traffic != null) {
      sample.setTraffic(traffic);
    }
    response.addServices(sample);
  }

  private void add(Task task) {
    if (!TaskStates.isRunning(task) || !scope.sees(task)) {
      return;
    }
    var service = state.service(task.getServiceId());
    var node = state.node(task.getNodeId());
    if (service == null || node == null) {
      return;
    }
    var sample =
        TaskSample.newBuilder()
            .setTaskId(task.getId())
            .setName(Slot.taskName(service.getSpec().getName(), task))
            .setNodeId(node.getId())
            .setHostname(node.getDescription().getHostname())
            .setCapacity(capacity(service, task, node));
    var usage = tasks.get(task.getId());
    if (usage != null) {
      sample.setUsage(usage);
    }
    response.addTasks(sample);
  }

  private static Resources capacity(Service service, Task task, Node node) {
    var limits = SpecRevisions.template(service, task.getSpecVersion()).getResources().getLimits();
    var capacity = node.getDescription().getResources().toBuilder();
    if (limits.getNanoCpus() > 0) {
      capacity.setNanoCpus(limits.getNanoCpus());
    }
    if (limits.getMemoryBytes() > 0) {
      capacity.setMemoryBytes(limits.getMemoryBytes());
    }
    return capacity.build();
  }

  /// A service's traffic, summed over the meshes of all nodes; null when none reports any.
  public static @Nullable ServiceTraffic traffic(String serviceId, Map<String, NodeStats> fresh) {
    ServiceTraffic.Builder sum = null;
    for (var stats : fresh.values()) {
      for (var traffic : stats.getServicesList()) {
        if (traffic.getServiceId().equals(serviceId)) {
          sum = sum == null ? ServiceTraffic.newBuilder().setServiceId(serviceId) : sum;
          sum.setOpen(sum.getOpen() + traffic.getOpen())
              .setWaiting(sum.getWaiting() + traffic.getWaiting())
              .setConnectionsPerSecond(
                  sum.getConnectionsPerSecond() + traffic.getConnectionsPerSecond())
              .setHttpConnectionsPerSecond(
                  sum.getHttpConnectionsPerSecond() + traffic.getHttpConnectionsPerSecond())
              .setRequestsPerSecond(sum.getRequestsPerSecond() + traffic.getRequestsPerSecond())
              .setErrorsPerSecond(sum.getErrorsPerSecond() + traffic.getErrorsPerSecond())
              .setRefusedPerSecond(sum.getRefusedPerSecond() + traffic.getRefusedPerSecond())
              .setReceivedBytesPerSecond(
                  sum.getReceivedBytesPerSecond() + traffic.getReceivedBytesPerSecond())
              .setSentBytesPerSecond(sum.getSentBytesPerSecond() + traffic.getSentBytesPerSecond());
        }
      }
    }
    return sum == null ? null : sum.build();
  }
}
