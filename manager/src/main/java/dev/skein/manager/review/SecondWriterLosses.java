package dev.skein.manager.review;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_SECOND_WRITER;

import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.StartFirstWriters;
import dev.skein.manager.volume.state.WrittenFiles;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the changes that give a second writer to data that has one. `SharingRules` covers further
/// replicas of the same service. Pure.
final class SecondWriterLosses {
  private SecondWriterLosses() {}

  static List<Loss> of(ClusterState after, ChangedService changed) {
    return Stream.concat(ofStartFirst(after, changed).stream(), ofCopy(after, changed))
        .map(loss -> ConsentLabels.require(loss, List.of(changed)))
        .toList();
  }

  /// Finds a service that runs the same program on a single writer's data, as after a rename with
  /// Docker's client, a repeated command or a trial of the next version. Services that share their
  /// files on purpose run different [programs][Program].
  private static Stream<Loss> ofCopy(ClusterState after, ChangedService changed) {
    var service = changed.is();
    var spec = service.getSpec();
    if (!Defaults.isReplicated(spec)
        || !hasReplicas(service)
        || WorkloadGroups.isGrouped(service)) {
      return Stream.empty();
    }
    var was = changed.was();
    var ranBefore = was != null && hasReplicas(was) && runSameProgram(was, service);
    return StartFirstWriters.findSingleWriterMounts(after, spec).stream()
        .filter(mount -> !ranBefore || !writes(was, mount))
        .flatMap(mount ->
            after.services().values().stream()
                .filter(other -> !other.getId().equals(service.getId()))
                .filter(other -> !WrittenFiles.findOverlapping(other, service, mount).isEmpty())
                .filter(other -> isCopy(after, changed, other, mount))
                .limit(1)
                .map(other -> describeCopy(spec, other.getSpec(), mount)));
  }

  /// A deployer may have a grant for another stack's volume, but can't see its services.
  private static Loss describeCopy(ServiceSpec spec, ServiceSpec other, DataMount mount) {
    var isHidden =
        mount.storage() != DataMount.Storage.HOST_PATH && Stacks.isOutsideStackOf(spec, other);
    return Losses.of(
        LOSS_TYPE_SECOND_WRITER,
        spec.getName(),
        "service %s runs the same program as %s, which still writes to the %s: %s",
        spec.getName(),
        isHidden ? "a service outside its stack" : other.getName(),
        mount.describe(),
        isHidden
            ? "use another volume, or remove that service first if this one replaces it"
            : "to replace it, remove the service %s first".formatted(other.getName()));
  }

  private static boolean isCopy(
      ClusterState state, ChangedService changed, Service other, DataMount mount) {
    var spec = changed.is().getSpec();
    if (!hasReplicas(other) || !runSameProgram(other, changed.is())) {
      return false;
    }
    var nodeIds = findNodeIds(state, other);
    if (nodeIds.isEmpty()) {
      return false;
    }
    var stack = Stacks.owner(spec);
    if (!stack.isEmpty() && stack.equals(Stacks.owner(other.getSpec()))) {
      var was = changed.was();
      if ((was == null || !hasReplicas(was)) && settings(other.getSpec()).equals(settings(spec))) {
        return true;
      } else if (invocation(other.getSpec()).equals(invocation(spec))) {
        // One file may give the same image and command different roles on shared files.
        return false;
      }
    }
    var requirements = NodeRequirements.of(changed.is());
    return StartFirstWriters.findSingleWriterMounts(state, other.getSpec()).stream()
            .anyMatch(WrittenFiles.findOverlapping(other, changed.is(), mount)::contains)
        && (Shares.isShare(state, spec, mount)
            || nodeIds.stream()
                .flatMap(id -> Stream.ofNullable(state.node(id)))
                .anyMatch(requirements::constraintsHold));
  }

  /// A stopped service counts, because starting it is not reviewed.
  private static boolean hasReplicas(Service service) {
    return !service.getPendingDelete()
        && !service.hasOneOff()
        && VolumeSharing.maxSlots(service.getSpec()) > 0;
  }

  private static boolean runSameProgram(Service one, Service other) {
    return Program.of(container(one.getSpec())).isSameAs(Program.of(container(other.getSpec())));
  }

  /// Returns the nodes on which the service runs, or would run again if it is stopped.
  private static List<String> findNodeIds(ClusterState state, Service service) {
    return service.getStopped()
        ? state.nodesWithClaimsOf(service.getSpec().getName()).stream().map(Node::getId).toList()
        : state.tasksOfService(service.getId()).stream()
            .filter(TaskStates::isLive)
            .map(Task::getNodeId)
            .toList();
  }

  private static ContainerSpec container(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec();
  }

  private static List<Object> invocation(ServiceSpec spec) {
    var container = container(spec);
    return List.of(container.getImage(), container.getCommandList(), container.getArgsList());
  }

  private static List<Object> settings(ServiceSpec spec) {
    var task = spec.getTaskTemplate();
    return List.of(task.getContainerSpec().getEnvList(), task.getPlacement().getConstraintsList());
  }

  /// Only the change that chooses the order needs consent, so later deployments don't.
  private static List<Loss> ofStartFirst(ClusterState after, ChangedService changed) {
    var service = changed.is();
    if (service.getPendingDelete() || !StartFirstWriters.isStartFirst(service.getSpec())) {
      return List.of();
    }
    var was = changed.was();
    var chosenBy = was != null && StartFirstWriters.isStartFirst(was.getSpec()) ? was : null;
    var places = new ArrayList<String>();
    StartFirstWriters.findSingleWriterMounts(after, service.getSpec()).stream()
        .filter(mount -> !writes(chosenBy, mount))
        .forEach(mount -> places.add("on the " + mount.describe()));
    if (service.getOverlapsOnAnonymousData()
        && (was == null || !was.getOverlapsOnAnonymousData())) {
      places.add("on an anonymous volume with data");
    }
    if (places.isEmpty()
        && WorkloadGroups.isClustered(service)
        && (chosenBy == null || !WorkloadGroups.isClustered(chosenBy))) {
      places.add("as one member of its cluster");
    }
    var name = service.getSpec().getName();
    return places.stream()
        .map(place ->
            Losses.of(
                LOSS_TYPE_SECOND_WRITER,
                name,
                "service %s: the order start-first runs two tasks at once %s: use stop-first for a"
                    + " database",
                name,
                place))
        .toList();
  }

  private static boolean writes(@Nullable Service service, DataMount mount) {
    return service != null
        && DataMount.written(service.getSpec().getTaskTemplate()).stream()
            .anyMatch(mount::isSameAs);
  }
}
