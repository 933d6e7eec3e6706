package dev.skein.manager.volume.placement;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.SharingRules;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.SharingAdvice;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator.Home;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A volume's name means the volume in use. Refuses a new spec whose constraints exclude the nodes
/// on which other services have that data, because it would get an empty volume. Pure.
public final class VolumesInUse {
  /// Docker's client creates the services of a stack one by one, and the first may write before the
  /// last exists. Those that it creates within this time count as deployed together.
  private static final Duration DEPLOYED_TOGETHER_WITHIN = Duration.ofMinutes(1);

  private VolumesInUse() {}

  /// Checks the service that a request creates or updates.
  public static void requireReachable(
      ClusterState before, ClusterState after, String serviceId, Mutation request, Instant now)
      throws Rejection {
    var name = Objects.requireNonNull(after.service(serviceId)).getSpec().getName();
    requireReachable(before, after, name, SharingRules.findClient(request), now);
  }

  /// Checks the service of this name, which a change creates or updates. A service that already was
  /// apart from the data can still change.
  public static void requireReachable(
      ClusterState before,
      ClusterState after,
      String name,
      SharingAdvice.Client client,
      Instant now)
      throws Rejection {
    var service = after.serviceByName(name);
    if (service == null) {
      return;
    }
    var old = before.serviceByName(name);
    for (var mount : DataMount.of(service.getSpec().getTaskTemplate())) {
      var home = findExcludedData(after, service, mount);
      if (home != null
          && (old == null || !wasApart(before, old, mount))
          && !(client == SharingAdvice.Client.CREATE
              && isSameDeployment(after, service, home, now))) {
        throw Rejection.precondition("%s", describeRefusal(after, service, home, client, now));
      }
    }
  }

  private static boolean wasApart(ClusterState before, Service old, DataMount mount) {
    return DataMount.of(old.getSpec().getTaskTemplate()).stream()
        .filter(each -> each.source().equals(mount.source()))
        .anyMatch(each -> findExcludedData(before, old, each) != null);
  }

  private static boolean isSameDeployment(
      ClusterState state, Service service, Home home, Instant now) {
    var stack = Stacks.owner(service.getSpec());
    var user = state.serviceByName(home.claim().getService());
    return !stack.isEmpty()
        && user != null
        && stack.equals(Stacks.owner(user.getSpec()))
        && now.isBefore(Times.instant(user.getCreatedAt()).plus(DEPLOYED_TOGETHER_WITHIN));
  }

  /// Returns another service's claim on the volume's data, or null if there is none, or if the
  /// service has or can reach such a volume.
  private static @Nullable Home findExcludedData(
      ClusterState state, Service service, DataMount mount) {
    var spec = service.getSpec();
    if (spec.getTaskTemplate().getPlacement().getConstraintsCount() == 0
        || mount.storage() != DataMount.Storage.NODE_VOLUME
        || declaresOwnVolume(spec, mount)
        || Shares.isShare(state, spec, mount)) {
      return null;
    }
    var requirements = NodeRequirements.of(service);
    var own = VolumeClaim.newBuilder().setService(spec.getName()).setVolume(mount.source()).build();
    var volume = VolumeGroup.name(state, "", own, 1);
    Home excluded = null;
    for (var node : VolumeClaimHolders.of(state)) {
      var homes =
          node.getVolumeClaimsList().stream()
              .map(claim -> new Home(node, claim))
              .filter(home -> home.volume(state, 1).equals(volume))
              .toList();
      if (homes.stream().anyMatch(home -> home.claim().getService().equals(spec.getName()))) {
        return null;
      }
      var used =
          homes.stream()
              .filter(home -> isInUse(state, home, volume) && !hasOnlySeed(state, home, mount))
              .toList();
      if (requirements.constraintsHold(node)) {
        if (!used.isEmpty() || listsData(node, volume)) {
          return null;
        }
      } else if (!used.isEmpty()) {
        var job = VolumeJobs.of(state, node.getId(), List.of(volume));
        var target = job == null ? null : state.node(job.getTargetNodeId());
        if (used.getFirst().isMoving(state, 1)
            && target != null
            && requirements.constraintsHold(target)) {
          return null;
        }
        excluded = used.getFirst();
      }
    }
    return excluded;
  }

  private static boolean declaresOwnVolume(ServiceSpec spec, DataMount mount) {
    var sharing = VolumeSharing.of(spec, mount, false);
    return spec.getVolumeRoaming()
        || Mode.of(spec).isPerNode()
        || mount.isPerReplica()
        || sharing == VolumeSharing.PER_NODE;
  }

  /// The list of a node that is down may be outdated.
  private static boolean isInUse(ClusterState state, Home home, String volume) {
    var node = home.node();
    var isEmpty =
        NodeStates.isReady(node)
            && node.getDescription().getVolumes().getWithoutDataList().contains(volume);
    return !isEmpty && VolumeClaimHolders.isInUse(state, home.claim());
  }

  /// Whether the mount's seed gives every node the same files, because the home's service only
  /// reads them. `./certs:/certs:ro` is such a mount.
  private static boolean hasOnlySeed(ClusterState state, Home home, DataMount mount) {
    var user = state.serviceByName(home.claim().getService());
    return !mount.spec().getVolumeOptions().getSeedImage().isEmpty()
        && user != null
        && DataMount.written(user.getSpec().getTaskTemplate()).stream()
            .noneMatch(written -> written.source().equals(home.claim().getVolume()));
  }

  private static boolean listsData(Node node, String volume) {
    return node.getDescription().getVolumes().getWithDataList().contains(volume);
  }

  private static String describeRefusal(
      ClusterState state, Service service, Home home, SharingAdvice.Client client, Instant now) {
    var spec = service.getSpec();
    var volume = home.volume(state, 1);
    var requirements = NodeRequirements.of(service);
    var user = state.serviceByName(home.claim().getService());
    var target = findMoveTarget(state, requirements, home, now);
    return ("nothing was changed, because %s would get an empty volume %s: the constraint '%s'"
            + " excludes node %s, where %s has the data. To use that data, remove the"
            + " constraint%s. To give %s its own data, use another volume name%s")
        .formatted(
            spec.getName(),
            volume,
            requirements.violated(home.node()),
            NodeNames.of(home.node()),
            user == null || Stacks.isOutsideStackOf(spec, user.getSpec())
                ? "a service outside its stack"
                : "service " + user.getSpec().getName(),
            target == null
                ? ""
                : ", or first run \"skein volume move %s --to %s\""
                    .formatted(volume, NodeNames.of(target)),
            spec.getName(),
            VolumeSharing.isTogether(spec)
                ? ""
                : ", or " + SharingAdvice.describeSeparate(spec, client));
  }

  /// Returns a node that suits both the service and the present users of the data, or null.
  private static @Nullable Node findMoveTarget(
      ClusterState state, NodeRequirements requirements, Home home, Instant now) {
    var group = VolumeGroup.of(state, home.node().getId(), home.volume(state, 1));
    if (!NodeStates.isReady(home.node()) || group.obstacle(VolumeGroup.Need.MOVE) != null) {
      return null;
    }
    var targets = new VolumeJobRules(state, now).targets();
    return state.nodes().values().stream()
        .filter(node -> requirements.refusalOf(node) == null)
        .filter(node -> targets.refusal(group, node, VolumeJobType.VOLUME_JOB_TYPE_MOVE) == null)
        .findFirst()
        .orElse(null);
  }
}
