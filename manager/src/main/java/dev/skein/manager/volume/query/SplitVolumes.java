package dev.skein.manager.volume.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_VOLUME_SPLIT;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.SharingAdvice;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// Finds the services whose replicas write to a local volume that may not be the same for all: the
/// spec doesn't say whether it should be, or it should be and isn't. Pure.
public final class SplitVolumes {
  private static final int NODES_NAMED = 5;

  private SplitVolumes() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(service -> !service.getPendingDelete() && !service.getSpec().getVolumeRoaming())
        .filter(service -> VolumeSharing.maxSlots(service.getSpec()) > 1)
        .flatMap(service ->
            DataMount.written(service.getSpec().getTaskTemplate()).stream()
                .filter(mount -> mount.storage() == DataMount.Storage.NODE_VOLUME)
                .filter(mount -> !mount.isPerNode() && !Shares.isShare(service, mount))
                .flatMap(mount -> find(seen.state(), service, mount).stream())
                .limit(1))
        .toList();
  }

  private static Optional<Problem> find(ClusterState state, Service service, DataMount mount) {
    var spec = service.getSpec();
    var sharing = VolumeSharing.of(spec, mount, false);
    if (sharing == VolumeSharing.PER_SLOT || sharing == VolumeSharing.PER_NODE) {
      return Optional.empty();
    }
    var homes = findHomes(state, service, mount);
    var nodes = homes.values().stream().map(NodeNames::of).distinct().toList();
    var split =
        "The replicas of %s have different files in the %s on the nodes %s."
            .formatted(
                spec.getName(),
                mount.describe(),
                nodes.stream().limit(NODES_NAMED).collect(Collectors.joining(", ")));
    if (sharing == VolumeSharing.UNDECLARED) {
      var cause =
          nodes.size() > 1
              ? split
              : "Service %s doesn't say whether its replicas share the %s."
                  .formatted(spec.getName(), mount.describe());
      var client = SharingAdvice.Client.SKEIN_UPDATE;
      var repair = SharingAdvice.describeChoices(spec, mount, false, client) + ".";
      return Optional.of(problem(service, cause, repair));
    }
    if (nodes.size() < 2) {
      return Optional.empty();
    }
    var first = homes.firstEntry().getValue();
    homes.values().removeIf(first::equals);
    var repair =
        ("They are declared to share it. Run \"skein volume abandon %1$s.%2$d\" and \"skein service"
                + " update --force %1$s\", which restarts that replica on node %3$s. Its files stay"
                + " on node %4$s: copy those that you need with \"skein cp --node %4$s\".")
            .formatted(
                spec.getName(),
                homes.firstKey(),
                NodeNames.of(first),
                NodeNames.of(homes.firstEntry().getValue()));
    return Optional.of(problem(service, split, repair));
  }

  /// Returns the node with the volume of each replica that is wanted now, by slot.
  private static SortedMap<Integer, Node> findHomes(
      ClusterState state, Service service, DataMount mount) {
    var name = service.getSpec().getName();
    var homes = new TreeMap<Integer, Node>();
    for (var node : VolumeClaimHolders.of(state, name)) {
      node.getVolumeClaimsList().stream()
          .filter(it -> it.getService().equals(name) && it.getVolume().equals(mount.source()))
          .flatMap(claim -> claim.getSlotsList().stream())
          .filter(slot -> usesNode(state, service, slot, node))
          .forEach(slot -> homes.put(slot, node));
    }
    return homes;
  }

  /// A replica writes to an abandoned volume until it is restarted.
  private static boolean usesNode(ClusterState state, Service service, int slot, Node node) {
    var isReleased = AbandonedVolumes.isReleased(service, slot, node);
    return state.tasksOfSlot(service.getId(), slot).stream()
        .filter(TaskStates::isLive)
        .anyMatch(task -> !isReleased || task.getNodeId().equals(node.getId()));
  }

  private static Problem problem(Service service, String cause, String repair) {
    var name = service.getSpec().getName();
    return Problems.degraded(PROBLEM_TYPE_VOLUME_SPLIT, "service", name, cause, repair)
        .setService(name)
        .build();
  }
}
