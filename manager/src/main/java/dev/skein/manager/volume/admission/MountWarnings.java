package dev.skein.manager.volume.admission;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Warns where a replica may not get the data that its mounts name. Pure.
public final class MountWarnings {
  private static final int NODES_NAMED = 5;

  private MountWarnings() {}

  /// Names the other copies of data whose choice needs no consent.
  ///
  /// @param state before the change
  static List<String> of(ClusterState state, Service service) {
    return otherCopies(state, service, false);
  }

  /// Names the data that several nodes have, if no replica has used the copy that the service would
  /// get. This choice also binds the services that mount the data later.
  ///
  /// @param state before the change
  public static List<String> guessedCopies(ClusterState state, Service service) {
    return otherCopies(state, service, true);
  }

  private static List<String> otherCopies(ClusterState state, Service service, boolean guessed) {
    var spec = service.getSpec();
    var old = state.serviceByName(spec.getName());
    var warnings = new ArrayList<String>();
    if (old != null && old.getSpec().getTaskTemplate().equals(spec.getTaskTemplate())) {
      return warnings;
    }
    if (!spec.getVolumeRoaming() && !Mode.of(spec).isPerNode()) {
      var data = NodeRequirements.of(service).data(state, service);
      for (var source : data.sources()) {
        var holders = data.holders(source, 1).stream().map(VolumeLocator.Home::node).toList();
        if (holders.isEmpty() || (old != null && VolumeLocator.mounts(old, source))) {
          continue;
        }
        var homes = data.homes();
        var chosen = homes.values().stream().map(VolumeLocator.Home::node).distinct().toList();
        var others = holders.stream().filter(node -> !chosen.contains(node)).toList();
        var isGuess =
            !mayReadAnyCopy(state, service, source, holders)
                && chosen.stream()
                    .flatMap(node -> node.getVolumeClaimsList().stream())
                    .noneMatch(claim -> claim.getVolume().equals(source));
        if (!others.isEmpty() && !chosen.isEmpty() && isGuess == guessed) {
          warnings.add(
              "%s goes to node %s, but the %s also has data on node %s: choose with the constraint node.hostname==NAME"
                  .formatted(
                      spec.getName(),
                      names(chosen.stream()),
                      NodePaths.describe(source),
                      names(others.stream())));
        }
      }
    }
    return warnings;
  }

  /// Whether the service only reads the source, and that is a path, which only claims show, or a
  /// volume that a seed or the user has put on every node.
  private static boolean mayReadAnyCopy(
      ClusterState state, Service service, String source, List<Node> holders) {
    var needs = NodeRequirements.of(service);
    var isEverywhere =
        state.nodes().values().stream().filter(needs::constraintsHold).allMatch(holders::contains);
    return DataMount.of(service.getSpec().getTaskTemplate()).stream()
        .filter(mount -> mount.source().equals(source))
        .map(DataMount::spec)
        .allMatch(mount ->
            mount.getReadOnly()
                && (isEverywhere
                    || NodePaths.isPath(source)
                    || !mount.getVolumeOptions().getSeedImage().isEmpty()));
  }

  /// Names the replicas that a drain stops because of a path.
  public static List<String> ofDrain(ClusterState state, Node node) {
    var warnings = new ArrayList<String>();
    for (var task : state.tasksOfNode(node.getId())) {
      var service = state.service(task.getServiceId());
      if (service == null || task.getSlot() == 0 || !TaskStates.isLive(task)) {
        continue;
      }
      var name = service.getSpec().getName();
      var paths = VolumeLocator.pathsOf(state, service, service.getSpec().getTaskTemplate());
      if (!paths.isEmpty() && !service.getSpec().getVolumeRoaming()) {
        warnings.add(
            ("the drain stops %1$s.%2$d until node %3$s is active again, because Skein"
                    + " can't move the path %4$s; if other nodes have its files too, run \"skein"
                    + " service update --volume-roaming %1$s\"")
                .formatted(name, task.getSlot(), NodeNames.of(node), paths.getFirst()));
      }
    }
    return VolumeWarnings.limited(warnings, "%d more paths stay on the node");
  }

  /// Names the mounts whose contents end with the tasks of these nodes.
  public static List<String> ofReboot(ClusterState state, List<String> nodeIds) {
    var warnings = new ArrayList<String>();
    for (var service : state.services().values()) {
      var handsOn = VolumeLocator.handsOn(state, service);
      var targets =
          service.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream()
              .filter(it -> isInMemory(it) || (AnonymousVolumes.isAnonymous(it) && !handsOn))
              .map(MountSpec::getTarget)
              .toList();
      if (!targets.isEmpty()
          && state.tasksOfService(service.getId()).stream()
              .anyMatch(task -> TaskStates.isLive(task) && nodeIds.contains(task.getNodeId()))) {
        warnings.add(
            "service %s loses what it has written to %s, because a tmpfs or an anonymous volume ends with its task"
                .formatted(service.getSpec().getName(), String.join(", ", targets)));
      }
    }
    return VolumeWarnings.limited(warnings, "%d more services lose such files");
  }

  private static boolean isInMemory(MountSpec mount) {
    var options = mount.getVolumeOptions().getDriverConfig().getOptionsMap();
    return mount.getType() == MountType.MOUNT_TYPE_TMPFS || "tmpfs".equals(options.get("type"));
  }

  /// Whether each task of the service gets an anonymous volume with data from its predecessor.
  public static boolean handsOnAnonymousData(ClusterState state, Service service) {
    return VolumeLocator.handsOn(state, service)
        && VolumeLocator.of(state, service, service.getSpec().getTaskTemplate()).values().stream()
            .anyMatch(home -> AnonymousVolumes.isName(home.claim().getVolume()));
  }

  private static String names(Stream<Node> nodes) {
    return nodes.map(NodeNames::of).sorted().limit(NODES_NAMED).collect(Collectors.joining(", "));
  }
}
