package dev.skein.system.sim;

import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.ServiceTraffic;
import java.util.TreeMap;

/// The clients of the cluster's services: a number of connections to each, all entering at one
/// node.
final class SimulatedLoad {
  private final SimulatedCluster cluster;
  private final TreeMap<String, Integer> connections = new TreeMap<>();

  SimulatedLoad(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  void set(String serviceId, int count) {
    connections.put(serviceId, count);
  }

  int of(String serviceId) {
    return connections.getOrDefault(serviceId, 0);
  }

  /// The current measurements of a worker's agent. All connections are at the first worker that is
  /// up.
  NodeStats measuredBy(SimulatedWorker worker) {
    var stats = NodeStats.newBuilder().setNode(NodeUsage.getDefaultInstance());
    var first =
        cluster.workers().values().stream()
            .filter(each -> each.isUp() && !each.isCutOff())
            .findFirst();
    var here = first.isPresent() && first.get() == worker;
    for (var service : cluster.state().services().values()) {
      if (service.getSpec().hasAutoscale()) {
        stats.addServices(
            ServiceTraffic.newBuilder()
                .setServiceId(service.getId())
                .setOpen(here ? of(service.getId()) : 0));
      }
    }
    return stats.build();
  }
}
