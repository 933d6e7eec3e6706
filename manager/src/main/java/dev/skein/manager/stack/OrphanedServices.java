package dev.skein.manager.stack;

import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The services of a stack that have left its file, and the rule that none of them runs beside a
/// successor on the same data. Pure.
final class OrphanedServices {
  private OrphanedServices() {}

  /// Whether the file has the service in a profile that is not active, also as a step before it.
  static boolean isInactive(DeployStackRequest request, String service) {
    return request.getInactiveList().stream()
        .anyMatch(name -> service.matches(Pattern.quote(name) + "(-pre-[0-9]+)?"));
  }

  /// Returns why a request without `--prune` can't deploy a service beside an orphan, or null.
  static @Nullable String conflict(ClusterState state, Service orphan, ServiceSpec wanted) {
    var source = handedOver(state, orphan, wanted);
    var mayWrite =
        orphan.getSpec().hasSchedule()
            || orphan.getStopped()
            || state.tasksOfService(orphan.getId()).stream().anyMatch(TaskStates::isLive);
    return source == null || !mayWrite
        ? null
        : "%s is no longer in the file, but still writes to its %s: deploy with --prune, which stops that service first, or put it back into the file"
            .formatted(orphan.getSpec().getName(), NodePaths.describe(source));
  }

  /// The services that must have stopped before a revision deploys `wanted`: those that it removes,
  /// and those that are being removed.
  static List<Service> predecessors(
      ClusterState state, StackRevision revision, ServiceSpec wanted) {
    return state.services().values().stream()
        .filter(other ->
            other.getPendingDelete()
                ? state.tasksOfService(other.getId()).stream()
                    .anyMatch(task -> SlotHistory.mayStillRun(task, state))
                : revision.getRemovalsList().contains(other.getSpec().getName()))
        .filter(other -> Stacks.owner(other.getSpec()).equals(Stacks.owner(wanted)))
        .filter(other -> handedOver(state, other, wanted) != null)
        .toList();
  }

  /// A volume or path that `former` writes to and that `wanted` begins to mount; null for none.
  private static @Nullable String handedOver(
      ClusterState state, Service former, ServiceSpec wanted) {
    var running = state.serviceByName(wanted.getName());
    var present = running == null ? List.<String>of() : sources(running.getSpec(), false);
    var written = sources(former.getSpec(), true);
    return sources(wanted, false).stream()
        .filter(source -> !present.contains(source))
        .filter(source -> written.stream().anyMatch(other -> NodePaths.overlap(other, source)))
        .findFirst()
        .orElse(null);
  }

  /// Two writers also harm a volume on a server, so driver options make no difference.
  private static List<String> sources(ServiceSpec spec, boolean onlyWritten) {
    var paths = NodePaths.of(spec.getTaskTemplate());
    paths.values().removeIf(writes -> onlyWritten && !writes);
    var volumes =
        spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
            .filter(mount -> mount.getType() == MountType.MOUNT_TYPE_VOLUME)
            .filter(mount -> !onlyWritten || !mount.getReadOnly())
            .map(MountSpec::getSource)
            .filter(source ->
                !source.isEmpty() && !source.matches(".*\\.(Service|Task\\.(ID|Name)).*\\}\\}.*"));
    return Stream.concat(volumes, paths.keySet().stream()).toList();
  }

  /// Names the data of a pruned service that none of the remaining services mounts.
  static List<String> dataLeft(ClusterState state, String pruned, List<ServiceSpec> remaining) {
    var service = state.serviceByName(pruned);
    var mounted = remaining.stream().flatMap(spec -> sources(spec, false).stream()).toList();
    var warnings = new ArrayList<String>();
    for (var node : VolumeClaimHolders.of(state)) {
      for (var claim : node.getVolumeClaimsList()) {
        if (service != null
            && claim.getService().equals(pruned)
            && VolumeLocator.mounts(service, claim.getVolume())
            && !mounted.contains(claim.getVolume())) {
          warnings.add(
              "service %s: its data stays in the %s, which no service of the file mounts"
                  .formatted(
                      pruned,
                      new VolumeLocator.Home(node, claim).describe(state, claim.getSlots(0))));
        }
      }
    }
    return warnings;
  }

  /// Names the volumes that a new stack gets from a removed stack of the same name.
  static List<String> ofRemovedStack(ClusterState state, String stack, List<ServiceSpec> wanted) {
    var warnings = new TreeSet<String>();
    for (var node : VolumeClaimHolders.of(state)) {
      for (var claim : node.getVolumeClaimsList()) {
        if (!claim.getService().startsWith(stack + "_")
            || state.serviceByName(claim.getService()) != null) {
          continue;
        }
        var heirs =
            wanted.stream()
                .filter(spec ->
                    !AnonymousVolumes.isName(claim.getVolume())
                        || spec.getName().equals(claim.getService()))
                .filter(spec ->
                    VolumeLocator.mounts(
                        Service.newBuilder().setSpec(spec).build(), claim.getVolume()))
                .toList();
        for (var heir : heirs) {
          warnings.add(
              "service %s gets the data that an earlier stack %s has left in the %s"
                  .formatted(
                      heir.getName(),
                      stack,
                      new VolumeLocator.Home(node, claim).describe(state, claim.getSlots(0))));
        }
      }
    }
    return List.copyOf(warnings);
  }

  /// Names the volumes that a new stack would have found under another project name.
  static List<String> ofRenamedProject(ClusterState state, String stack, List<ServiceSpec> wanted) {
    var warnings = new ArrayList<String>();
    if (state.byName(Kinds.STACK, stack) != null) {
      return warnings;
    }
    var claims =
        VolumeClaimHolders.of(state).stream().flatMap(it -> it.getVolumeClaimsList().stream());
    var foreign = claims.filter(claim -> !claim.getService().startsWith(stack + "_")).toList();
    for (var spec : wanted) {
      var key = spec.getName().replaceFirst("^" + Pattern.quote(stack), "");
      var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
      foreign.stream()
          .filter(claim -> key.startsWith("_") && claim.getService().endsWith(key))
          .filter(claim -> !volumes.contains(claim.getVolume()))
          .filter(claim -> {
            var project =
                claim.getService().substring(0, claim.getService().length() - key.length());
            return volumes.contains(
                claim.getVolume().replaceFirst("^" + Pattern.quote(project), stack));
          })
          .findFirst()
          .ifPresent(claim -> warnings.add(dataNotShared(state, stack, spec, claim)));
    }
    return warnings;
  }

  /// The deployment goes on, so the advice first removes the new stack with its empty volumes.
  private static String dataNotShared(
      ClusterState state, String stack, ServiceSpec spec, VolumeClaim claim) {
    var keyLength = spec.getName().length() - stack.length();
    var project = claim.getService().substring(0, claim.getService().length() - keyLength);
    var steps = new ArrayList<>(List.of("skein stack rm --volumes " + stack));
    if (state.serviceByName(claim.getService()) != null) {
      steps.add("skein stack rm " + project);
    }
    var renamed = claim.getVolume().replaceFirst("^" + Pattern.quote(project), stack);
    steps.add("skein volume rename %s %s".formatted(claim.getVolume(), renamed));
    return "service %s: it does not get the data that %s has in the volume %s. That is correct for a separate environment; for a copy of the data, add --data-from %s. If you have renamed the project instead, and the new volumes hold nothing that you need, run \"%s\", rename its other volumes too, and deploy again"
        .formatted(
            spec.getName(),
            claim.getService(),
            claim.getVolume(),
            project,
            String.join(" && ", steps));
  }
}
