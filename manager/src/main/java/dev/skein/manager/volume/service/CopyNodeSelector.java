package dev.skein.manager.volume.service;

import dev.skein.common.time.Times;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import io.grpc.Status;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;

/// Finds the node of a volume that `skein cp` names, and chooses a node for a new volume.
public record CopyNodeSelector(VolumeQueries questions) implements ExecBroker.Volumes {
  @Override
  public CopyRequest locate(ClusterState state, Principal principal, CopyRequest request)
      throws Rejection, InterruptedException {
    if (request.hasExport()) {
      return new VmExportLocator(state, principal, questions).locate(request.getExport());
    }
    var name = request.getVolume();
    if (!Mounts.isName(name)) {
      throw Rejection.invalid("invalid volume name '%s'", name);
    }
    var nodes = VolumeFinder.nodes(state, request.getNode());
    var found = questions.inventories(nodes, List.of(), VolumeFinder.PATIENCE);
    var old =
        found.byNode().entrySet().stream()
            .flatMap(it ->
                it.getValue().getRetiredList().stream().map(copy -> Map.entry(it.getKey(), copy)))
            .filter(it ->
                it.getValue().getId().equals(name)
                    || (request.getOldCopy() && it.getValue().getName().equals(name)))
            .max(Comparator.comparing(it -> it.getValue().getRetiredAt(), Times::compare))
            .orElse(null);
    requireRights(state, principal, old == null ? name : old.getValue().getName());
    if (request.getInward() && (old != null || request.getOldCopy())) {
      throw Rejection.invalid("an old copy can only be read");
    } else if (old != null) {
      return request.toBuilder()
          .setNode(old.getKey())
          .setVolume(old.getValue().getId())
          .setOldCopy(true)
          .build();
    } else if (request.getOldCopy()) {
      throw Rejection.notFound("no node that answers has an old copy of volume %s", name);
    }
    for (var job : VolumeJobs.unfinished(state)) {
      if (job.getVolumesList().contains(name)
          && nodes.stream().anyMatch(it -> VolumeJobs.hasWork(job, it.getId()))) {
        throw Rejection.precondition(
            "volume %s can't be copied during %s", name, VolumeJobs.describe(state, job));
      }
    }
    Node node;
    try {
      node = VolumeFinder.among(state, nodes, found, name, request.getNode(), "--node");
    } catch (Rejection e) {
      if (e.code() != Status.Code.NOT_FOUND || !request.getInward()) {
        throw e;
      }
      requireNoSilentHolder(nodes, found, name);
      node = request.getNode().isEmpty() ? choose(state, name, found.byNode()) : nodes.getFirst();
    }
    return request.toBuilder().setNode(node.getId()).build();
  }

  /// A volume that no task has used has no claim, so only its node's last list shows it.
  private static void requireNoSilentHolder(
      List<Node> nodes, VolumeQueries.Inventories found, String name) throws Rejection {
    for (var node : nodes) {
      var listed = node.getDescription().getVolumes();
      if (!found.byNode().containsKey(node.getId())
          && (listed.getWithDataList().contains(name)
              || listed.getWithoutDataList().contains(name))) {
        throw Rejection.precondition(
            "volume %s is on node %s, which does not answer: try again later, or make another"
                + " volume of that name with --node",
            name, NodeNames.of(node));
      }
    }
  }

  private static void requireRights(ClusterState state, Principal principal, String name)
      throws Rejection {
    if (DeployerRights.limits(principal)) {
      new DeployerRights(principal, state, state).requireOwnVolume(name);
    }
  }

  /// Chooses the node with the other data of a replica that mounts the volume. Otherwise chooses a
  /// node that suits the volume's services: if possible with volumes of the same stack, and with
  /// the most room.
  static Node choose(ClusterState state, String name, Map<String, VolumeInventory> inventories)
      throws Rejection {
    Predicate<Node> suits = node -> inventories.containsKey(node.getId());
    for (var service : VolumeReferences.services(state)) {
      var slot =
          VolumeReferences.mounted(service, service.getSpec(), Node.getDefaultInstance()).get(name);
      if (slot != null) {
        var needs = NodeRequirements.of(service);
        var home = VolumeLocator.of(state, service, needs.task()).get(slot);
        if (home != null) {
          return home.node();
        }
        suits = suits.and(node -> needs.refusalOf(node) == null);
      }
    }
    var stack = name.substring(0, name.indexOf('_') + 1);
    Comparator<VolumeInventory> order =
        Comparator.comparing((VolumeInventory it) ->
                !stack.isEmpty()
                    && it.getVolumesList().stream()
                        .anyMatch(other -> other.getName().startsWith(stack)))
            .thenComparingLong(VolumeInventory::getFreeBytes);
    return state.nodes().values().stream()
        .filter(suits.and(NodeStates::isActive))
        .max(
            Comparator.comparing(
                node -> Objects.requireNonNull(inventories.get(node.getId())), order))
        .orElseThrow(() ->
            Rejection.precondition(
                "no active node suits the new volume %s: choose one with --node", name));
  }
}
