package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ExtensionFields;
import dev.skein.manager.volume.admission.MountWarnings;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.manager.volume.placement.ConstraintConflicts;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.PeerStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/// Validates changes to nodes, and protects the managers' quorum.
record NodeAdmission(Supplier<List<PeerStatus>> peers) {
  /// Gives a node whose machine restarts time to come back.
  private static final Duration EPHEMERAL_AFTER_MIN = Duration.ofSeconds(1);

  private static final int WARNINGS_MAX = 10;

  AdmissionResult update(ClusterState state, UpdateNodeRequest request, Instant now)
      throws Rejection {
    var node = ObjectLookup.node(state, request.getRef());
    Mutation.requireVersion(
        request.hasVersion(), request.getVersion(), node.getSpecIndex(), node.getVersion());
    var spec =
        request.getKeepBeyondDocker()
            ? ExtensionFields.kept(node.getSpec(), request.getSpec())
            : request.getSpec();
    check(spec);
    if (node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER
        && spec.getRole() == NodeRole.NODE_ROLE_WORKER) {
      checkDemotion(state, node);
    }
    var updated = updated(node, spec, now);
    var admitted =
        AdmissionResult.of(node.getId(), ChangeSets.update(updated))
            .with(drainWarnings(state, node, updated, now));
    var changesPlacement =
        spec.getRole() != node.getSpec().getRole()
            || !spec.getLabelsMap().equals(node.getSpec().getLabelsMap());
    return spec.getMoveVolumes() && changesPlacement
        ? ConstraintConflicts.addMoves(admitted, state, now)
        : admitted;
  }

  /// Names the replicas that a drain without moves stops until the node is active again.
  private static List<String> stoppedReplicas(ClusterState state, Node node, Instant now) {
    var warnings = new ArrayList<String>();
    for (var group : DrainMovePlanner.groups(state, node, now)) {
      if (!group.tasks().isEmpty() && !VolumeJobs.drainMoves(state, node, group.volumes())) {
        warnings.add(
            "the drain stops %s until node %s is active again, because the data in %s stays there; add --move-volumes to take the data to another node"
                .formatted(
                    String.join(", ", VolumeGroup.replicas(group.claims())),
                    NodeNames.of(node),
                    String.join(", ", group.volumes())));
      }
    }
    return VolumeWarnings.limited(warnings, "%d more volumes keep their replicas on the node");
  }

  /// Names the machines that a drain will stop, and the volumes that it will leave behind.
  private static List<String> drainWarnings(ClusterState state, Node old, Node node, Instant now) {
    var warnings = new ArrayList<String>();
    if (node.hasDrainStartedAt() && !NodeStates.isDown(node)) {
      warnings.addAll(DrainMovePlanner.warnings(state, node, WARNINGS_MAX));
      var begins = !old.hasDrainStartedAt() || old.getSpec().getMoveVolumes();
      if (begins && !node.getSpec().getMoveVolumes()) {
        warnings.addAll(stoppedReplicas(state, node, now));
      }
      if (begins) {
        warnings.addAll(MountWarnings.ofDrain(state, node));
      }
    }
    if (!node.hasDrainStartedAt()) {
      return warnings;
    }
    for (var group : DrainMovePlanner.moving(state, node, now)) {
      var obstacle =
          warnings.size() < WARNINGS_MAX
              ? DrainMovePlanner.obstacle(state, node, group, now)
              : null;
      if (obstacle != null) {
        warnings.add(
            "volume %s can't move now, and its replicas stop at the drain's deadline: %s"
                .formatted(String.join(", ", group.volumes()), obstacle));
      }
    }
    return warnings;
  }

  /// A drain's deadline counts from the first request, or from the one that lets it move volumes.
  private static Node updated(Node node, NodeSpec spec, Instant now) {
    var updated = node.toBuilder().setSpec(spec);
    if (spec.getRole() == NodeRole.NODE_ROLE_WORKER) {
      updated.clearManagerProblem();
    }
    if (spec.getAvailability() != NodeAvailability.NODE_AVAILABILITY_DRAIN) {
      updated.clearDrainStartedAt().getSpecBuilder().clearMoveVolumes();
    } else if (!node.hasDrainStartedAt()
        || (spec.getMoveVolumes() && !node.getSpec().getMoveVolumes())) {
      updated.setDrainStartedAt(Times.timestamp(now));
    }
    return updated.build();
  }

  AdmissionResult remove(ClusterState state, RemoveNodeRequest request) throws Rejection {
    var node = ObjectLookup.node(state, request.getRef());
    // A node that never completed its promotion is removed like a worker.
    if (node.hasManagerStatus()) {
      throw precondition(
          "node %s is a cluster manager and is a member of the raft cluster. It must be demoted to"
              + " worker before removal",
          node.getId());
    }
    if (!request.getForce() && !NodeStates.isDownOrStopped(node)) {
      throw precondition(
          "node %s is not down and can't be removed: make it leave the swarm first, or use --force",
          node.getId());
    }
    var removal = ChangeSets.remove(Kinds.NODE, node.getId(), node.getVersion());
    var cluster = VolumeClaimHolders.afterRemoval(state, node);
    return cluster == null
        ? AdmissionResult.of(node.getId(), removal)
        : new AdmissionResult(
            node.getId(), List.of(removal, ChangeSets.update(cluster)), List.of());
  }

  static void check(NodeSpec spec) throws Rejection {
    SpecLimits.checkSize("node", spec);
    SpecLimits.checkLabels("node", spec.getLabelsMap());
    if (spec.getName().length() > SpecLimits.NAME_CHARACTERS) {
      throw invalid(
          "node name '%s' has more than %d characters", spec.getName(), SpecLimits.NAME_CHARACTERS);
    }
    if (spec.getRole() == NodeRole.NODE_ROLE_UNSPECIFIED
        || spec.getRole() == NodeRole.UNRECOGNIZED) {
      throw invalid("invalid role %d: use worker or manager", spec.getRoleValue());
    }
    if (spec.getAvailability() == NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED
        || spec.getAvailability() == NodeAvailability.UNRECOGNIZED) {
      throw invalid(
          "invalid availability %d: use active, pause or drain", spec.getAvailabilityValue());
    }
    DurationRules.checkAtLeast(
        "ephemeral-after", spec.hasEphemeralAfter(), spec.getEphemeralAfter(), EPHEMERAL_AFTER_MIN);
    if (spec.getEphemeral() && spec.getRole() == NodeRole.NODE_ROLE_MANAGER) {
      throw invalid(
          "a manager cannot be ephemeral, because it counts for the quorum: join as a worker, or"
              + " leave --ephemeral out");
    }
    DurationRules.check("drain-deadline", spec.getDrainDeadline());
    if (spec.getReleasedPortsCount() > NodePorts.LISTED_MAX
        || !spec.getReleasedPortsList().stream().allMatch(NodePorts::isId)) {
      throw invalid(
          "ReleasedPorts takes at most %d IDs from the node's Description.Host.ReservedPorts",
          NodePorts.LISTED_MAX);
    }
  }

  private void checkDemotion(ClusterState state, Node node) throws Rejection {
    var others =
        state.managers().stream()
            .filter(other -> !other.getId().equals(node.getId()))
            .filter(other -> other.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER)
            .count();
    if (others == 0) {
      throw precondition(
          "attempting to demote the last manager of the swarm: promote another node first");
    }
    var raftId = node.getManagerStatus().getRaftId();
    var remaining =
        peers.get().stream().filter(peer -> !peer.member().id().equals(raftId)).toList();
    var reachable =
        remaining.stream().filter(peer -> !Boolean.FALSE.equals(peer.reachable())).count();
    if (!remaining.isEmpty() && reachable < remaining.size() / 2 + 1) {
      throw precondition(
          "can't remove member from the raft: this would result in a loss of quorum: only %d of the"
              + " other %d managers can be reached; bring them back first",
          reachable, remaining.size());
    }
  }
}
