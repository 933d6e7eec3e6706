package dev.skein.chaos.experiment;

import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Finds where a service's tasks, or a volume and its standby, are now.
public final class Targets {

  private static final int NAMES_MAX = 10;

  private Targets() {}

  /// A place that a target names.
  ///
  /// @param service the name of the task's service; empty for a volume
  /// @param slot the task's slot; 0 for a global service and for a volume
  /// @param task the task's id; empty for a volume
  public record Place(ChaosNode node, String service, int slot, String task) {

    /// The replica's name: `web.2`, or `agent` for a global service.
    public String replica() {
      return slot > 0 ? service + "." + slot : service;
    }
  }

  /// The places of a target of the kinds `service:`, `owner:` and `standby:`, in a fixed order.
  ///
  /// @throws NoTargetException if there is none
  public static List<Place> find(ChaosCluster cluster, TargetSelector target) throws IOException {
    var name = target.subject();
    if (target.kind() != TargetSelector.Kind.SERVICE) {
      return ofVolume(cluster, name, target.kind() == TargetSelector.Kind.STANDBY);
    }
    var running = runningTasks(cluster);
    var found =
        running.stream()
            .filter(place -> place.service().equals(name) || place.replica().equals(name))
            .toList();
    if (found.isEmpty()) {
      var known = running.stream().map(Place::service).distinct().toList();
      throw new NoTargetException(
          "no task of %s runs; the running services are %s"
              .formatted(name, known.isEmpty() ? "none" : UserText.some(known, NAMES_MAX)));
    }
    return found;
  }

  /// All tasks that run and should run, by service and slot.
  public static List<Place> runningTasks(ChaosCluster cluster) throws IOException {
    var services = cluster.ask(client -> client.names("/services", "Spec.Name"));
    var hostnames = hostnames(cluster);
    var places = new ArrayList<Place>();
    for (var task : cluster.list(RequestTarget.of("/tasks").filter("desired-state", "running"))) {
      var service = services.get(Json.text(task, "ServiceID"));
      var node = node(cluster, Json.text(task, "NodeID"), hostnames);
      if (service != null
          && node.isPresent()
          && Json.text(task, "Status.State").equals("running")) {
        var slot = (int) Json.number(task, "Slot", 0);
        places.add(new Place(node.get(), service, slot, Json.text(task, "ID")));
      }
    }
    places.sort(
        Comparator.comparing(Place::service)
            .thenComparingInt(Place::slot)
            .thenComparing(place -> place.node().name()));
    return places;
  }

  /// The volumes of all services, without former copies.
  public static List<ClusterVolume> volumes(ChaosCluster cluster) throws IOException {
    return cluster
        .ask(client -> client.get("/skein/v1/volumes", ClusterVolumeList.getDefaultInstance()))
        .getVolumesList()
        .stream()
        .filter(volume -> !volume.hasRetired() && volume.getReplicasCount() > 0)
        .toList();
  }

  private static List<Place> ofVolume(ChaosCluster cluster, String name, boolean standby)
      throws IOException {
    var all = volumes(cluster);
    var named = all.stream().filter(volume -> volume.getName().equals(name)).toList();
    if (named.isEmpty()) {
      var known = all.stream().map(ClusterVolume::getName).distinct().toList();
      throw new NoTargetException(
          "no service has a volume %s; the volumes are %s"
              .formatted(name, known.isEmpty() ? "none" : UserText.some(known, NAMES_MAX)));
    }
    var hostnames = hostnames(cluster);
    var places = new ArrayList<Place>();
    for (var volume : named) {
      var id = standby ? idOf(volume.getStandby().getNode(), hostnames) : volume.getNodeId();
      node(cluster, id, hostnames).ifPresent(node -> places.add(new Place(node, "", 0, "")));
    }
    if (places.isEmpty()) {
      throw new NoTargetException(
          "the volume %s has no %s".formatted(name, standby ? "standby" : "node"));
    }
    places.sort(Comparator.comparing(place -> place.node().name()));
    return places;
  }

  private static Map<String, String> hostnames(ChaosCluster cluster) throws IOException {
    return cluster.ask(client -> client.names("/nodes", "Description.Hostname"));
  }

  /// Empty unless exactly one node has the hostname.
  private static String idOf(String hostname, Map<String, String> hostnames) {
    var ids = hostnames.entrySet().stream().filter(it -> it.getValue().equals(hostname)).toList();
    return ids.size() == 1 ? ids.getFirst().getKey() : "";
  }

  /// A local cluster knows its nodes only by their names.
  private static Optional<ChaosNode> node(
      ChaosCluster cluster, String id, Map<String, String> hostnames) {
    return cluster.nodes().stream()
        .filter(node -> node.id().equals(id) || node.id().equals(hostnames.get(id)))
        .<ChaosNode>map(node -> node)
        .findFirst();
  }
}
