package dev.skein.manager.capacity.usage;

import dev.skein.model.capacity.UsageMetric;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskStats;
import dev.skein.state.ClusterState;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The usage of all services and nodes at one moment, as the values of a [UsageRow]. A sum covers
/// the nodes that report. A value that one of them does not measure is NaN, and so is its sum.
/// Pure.
final class UsageSample {
  private static final double NANOS_PER_CPU = 1e9;

  // The indexes of metrics in a row.
  static final int CPUS = UsageMetric.ALL.indexOf(UsageMetric.CPUS);
  static final int MEMORY = UsageMetric.ALL.indexOf(UsageMetric.MEMORY);
  private static final int READ = UsageMetric.ALL.indexOf(UsageMetric.READ);
  private static final int RECEIVED = UsageMetric.ALL.indexOf(UsageMetric.RECEIVED);
  private static final int REQUESTS = UsageMetric.ALL.indexOf(UsageMetric.REQUESTS);

  private UsageSample() {}

  /// The values by the id of the service, the node or the cluster.
  ///
  /// @param reports the nodes' fresh reports, by node id
  static Map<String, double[]> of(ClusterState state, Map<String, NodeStats> reports) {
    var values = new HashMap<String, double[]>();
    var ofTasks = new HashMap<String, double[]>();
    var replicas = new HashMap<String, LongSummaryStatistics>();
    var ofMeshes = new HashMap<String, double[]>();
    var cluster = state.cluster();
    if (cluster == null || reports.isEmpty()) {
      return values;
    }
    var sharing =
        reports.entrySet().stream()
            .filter(each -> each.getValue().hasNode() && sharesMachine(state.node(each.getKey())))
            .count();
    reports.forEach((nodeId, report) -> {
      if (report.hasNode()) {
        var node = state.node(nodeId);
        values.put(nodeId, withOwnLoad(node, report));
        var reporters = sharesMachine(node) ? sharing : 1;
        add(values, cluster.getId(), partOfTotal(report.getNode(), reporters));
      }
      for (var used : report.getTasksList()) {
        var task = state.task(used.getTaskId());
        if (task != null) {
          add(ofTasks, task.getServiceId(), task(used));
          replicas
              .computeIfAbsent(task.getServiceId(), _ -> new LongSummaryStatistics())
              .accept(used.getMemoryBytes());
        }
      }
      var countsRequests = report.getNode().hasRequestsPerSecond();
      for (var traffic : report.getServicesList()) {
        var mesh = new double[UsageRow.VALUES];
        mesh[RECEIVED] = (double) traffic.getReceivedBytesPerSecond();
        mesh[RECEIVED + 1] = (double) traffic.getSentBytesPerSecond();
        mesh[REQUESTS] = known(countsRequests, traffic.getRequestsPerSecond());
        mesh[REQUESTS + 1] = known(countsRequests, traffic.getErrorsPerSecond());
        add(ofMeshes, traffic.getServiceId(), mesh);
      }
    });
    var zeros = new double[UsageRow.VALUES];
    for (var service : state.services().values()) {
      var used = ofTasks.get(service.getId());
      if (used == null) {
        var runs = state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isRunning);
        used = runs ? UsageRow.gaps() : zeros.clone();
      }
      used = withMesh(service, used, ofMeshes.getOrDefault(service.getId(), zeros));
      values.put(service.getId(), withReplica(used, replicas.get(service.getId())));
    }
    // Omit services with replicas on silent nodes: a partial sum would look like a fall in use.
    silentNodes(state, reports)
        .flatMap(id -> state.tasksOfNode(id).stream())
        .filter(TaskStates::isRunning)
        .forEach(task -> values.remove(task.getServiceId()));
    return values;
  }

  /// The ids of the nodes that are not down and have no report.
  static Stream<String> silentNodes(ClusterState state, Map<String, NodeStats> reports) {
    return state.nodes().values().stream()
        .filter(node -> !NodeStates.isDown(node))
        .map(Node::getId)
        .filter(id -> !reports.containsKey(id));
  }

  private static double[] withMesh(Service service, double[] used, double[] mesh) {
    var ports = service.getSpec().getEndpointSpec().getPortsList();
    var routes = service.getSpec().getRoutesList();
    var isInMesh =
        !routes.isEmpty()
            || ports.stream()
                .anyMatch(port -> port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST);
    if (Double.isNaN(used[RECEIVED]) && isInMesh) {
      System.arraycopy(mesh, RECEIVED, used, RECEIVED, 2);
    }
    var hasRequests =
        routes.stream().anyMatch(route -> route.getTls() != RouteTls.ROUTE_TLS_PASSTHROUGH)
            || ports.stream()
                .anyMatch(port -> port.getOptions().getApp() == AppProtocol.APP_PROTOCOL_HTTP);
    System.arraycopy(hasRequests ? mesh : UsageRow.gaps(), REQUESTS, used, REQUESTS, 2);
    return used;
  }

  /// One replica has the average of the rates, and the memory of the largest.
  private static double[] withReplica(double[] sum, @Nullable LongSummaryStatistics memory) {
    if (memory == null) {
      Arrays.fill(sum, UsageRow.PART, UsageRow.VALUES, Double.NaN);
      return sum;
    }
    var count = (double) memory.getCount();
    return withPart(sum, sum[CPUS] / count, (double) memory.getMax(), count);
  }

  private static boolean sharesMachine(@Nullable Node node) {
    return node != null && UsageMetric.sharesMachine(node);
  }

  /// Nodes on one machine all report its CPUs, memory and disks, so the total takes their average.
  /// Network traffic is summed, because each node may have its own network namespace.
  private static double[] partOfTotal(NodeUsage used, long reporters) {
    var values = node(used);
    for (var metric : new int[] {CPUS, MEMORY, READ, READ + 1}) {
      values[metric] /= (double) reporters;
    }
    return values;
  }

  private static double[] withOwnLoad(@Nullable Node node, NodeStats report) {
    var whole = Arrays.copyOf(node(report.getNode()), UsageRow.VALUES);
    if (sharesMachine(node)) {
      return withPart(whole, 0, 0, 1);
    }
    var cpus = whole[CPUS];
    var memory = whole[MEMORY];
    for (var task : report.getTasksList()) {
      cpus -= task.getNanoCpus() / NANOS_PER_CPU;
      memory -= (double) task.getMemoryBytes();
    }
    return withPart(whole, Math.max(0, cpus), Math.max(0, memory), 1);
  }

  private static double[] withPart(double[] values, double cpus, double memory, double affinity) {
    values[UsageRow.PART] = cpus;
    values[UsageRow.PART + 1] = memory;
    values[UsageRow.PART + 2] = (values[READ] + values[READ + 1]) / affinity;
    values[UsageRow.PART + 3] = (values[RECEIVED] + values[RECEIVED + 1]) / affinity;
    return values;
  }

  private static double[] node(NodeUsage used) {
    return new double[] {
      used.getNanoCpus() / NANOS_PER_CPU,
      (double) used.getMemoryBytes(),
      (double) used.getReadBytesPerSecond(),
      (double) used.getWrittenBytesPerSecond(),
      (double) used.getReceivedBytesPerSecond(),
      (double) used.getSentBytesPerSecond(),
      known(used.hasRequestsPerSecond(), used.getRequestsPerSecond()),
      known(used.hasRequestsPerSecond(), used.getErrorsPerSecond())
    };
  }

  private static double[] task(TaskStats used) {
    return new double[] {
      used.getNanoCpus() / NANOS_PER_CPU,
      (double) used.getMemoryBytes(),
      (double) used.getReadBytesPerSecond(),
      (double) used.getWrittenBytesPerSecond(),
      known(used.hasReceivedBytesPerSecond(), (double) used.getReceivedBytesPerSecond()),
      known(used.hasReceivedBytesPerSecond(), (double) used.getSentBytesPerSecond()),
      Double.NaN,
      Double.NaN
    };
  }

  private static double known(boolean isMeasured, double value) {
    return isMeasured ? value : Double.NaN;
  }

  private static void add(Map<String, double[]> sums, String id, double[] values) {
    var sum = sums.computeIfAbsent(id, _ -> new double[UsageRow.VALUES]);
    for (var i = 0; i < values.length; i++) {
      sum[i] += values[i];
    }
  }
}
