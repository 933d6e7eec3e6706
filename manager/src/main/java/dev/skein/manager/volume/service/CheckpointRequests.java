package dev.skein.manager.volume.service;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.notFound;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.CheckpointList;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import io.grpc.Status;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Finds the volumes and the checkpoints that a user names by a volume, a replica or a service, in
/// the nodes' inventories. Pure.
final class CheckpointRequests {
  private static final int ID_CHARS_MIN = 4;

  private CheckpointRequests() {}

  /// Lists the checkpoints of a volume, replica or service, or all for the empty name.
  static CheckpointList list(ClusterState state, Inventories found, ClusterVolumeQuery query)
      throws Rejection {
    var name = query.getName();
    var all = new ArrayList<VolumeCheckpoint>();
    for (var node : VolumeFinder.nodes(state, query.getNode())) {
      var inventory =
          found.byNode().getOrDefault(node.getId(), VolumeInventory.getDefaultInstance());
      for (var each : inventory.getCheckpointsList()) {
        if (name.isEmpty()
            || each.getVolumesList().contains(name)
            || isUser(each.getClaimsList(), name)) {
          all.add(each.toBuilder().setNodeId(node.getId()).setNode(NodeNames.of(node)).build());
        }
      }
    }
    all.sort(Comparator.comparing(VolumeCheckpoint::getInstant, Times::compare).reversed());
    var list = CheckpointList.newBuilder().addAllCheckpoints(all);
    found
        .problems()
        .values()
        .forEach(why -> list.addWarnings("checkpoints may be missing of " + why));
    return list.build();
  }

  private static boolean isUser(List<VolumeClaim> claims, String name) {
    return VolumeGroup.replicas(claims).contains(name)
        || claims.stream().anyMatch(claim -> claim.getService().equals(name));
  }

  /// Begins a checkpoint of each group that the request names.
  record Take(CheckpointVolumeRequest request, Inventories found, IdSource ids, Instant now)
      implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var rules = new CheckpointRules(state, now);
      var keep = request.hasKeep() ? Times.duration(request.getKeep()) : CheckpointRules.KEEP;
      var changes = new ArrayList<Change>();
      var omitted = new TreeSet<String>();
      for (var group : groups(state)) {
        var job = rules.take(ids.next(), group, request.getCheckpoint(), keep).toBuilder();
        if (request.hasPauseLimit()) {
          VolumeBackupRules.checkPauseLimit("checkpoint", request.getPauseLimit());
          job.getBackupBuilder().setPauseLimit(request.getPauseLimit());
        }
        changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));
        for (var user : findUsers(state, group)) {
          omitted.addAll(OmittedMounts.checkManualCheckpoint(state, user.getSpec()));
        }
      }
      var losses =
          omitted.stream()
              .map(text -> Losses.of(LossType.LOSS_TYPE_CHECKPOINT, request.getName(), "%s", text))
              .toList();
      return new AdmissionResult("", changes, List.of())
          .withLosses(ChangeReview.requireConsent(state, losses));
    }

    /// A stopped service has only claims, and a global one only tasks.
    private static List<Service> findUsers(ClusterState state, VolumeGroup group) {
      var claiming =
          group.claims().stream()
              .flatMap(claim ->
                  Stream.ofNullable(state.serviceByName(claim.getService()))
                      .filter(service -> VolumeLocator.mounts(service, claim.getVolume())));
      var running =
          group.tasks().stream()
              .flatMap(task -> Stream.ofNullable(state.service(task.getServiceId())));
      return Stream.concat(claiming, running).distinct().toList();
    }

    /// A volume counts before a replica or a service of the same name.
    private List<VolumeGroup> groups(ClusterState state) throws Rejection {
      var name = request.getName();
      var nodes = VolumeFinder.nodes(state, request.getNode());
      try {
        var node = VolumeFinder.among(state, nodes, found, name, request.getNode(), "--node");
        return List.of(VolumeGroup.of(state, node.getId(), name));
      } catch (Rejection e) {
        var named = state.serviceByName(name);
        var service =
            named != null ? named : state.serviceByName(name.replaceFirst("\\.\\d+$", ""));
        if (e.code() != Status.Code.NOT_FOUND || service == null) {
          throw e;
        }
        var groups =
            CheckpointRules.groupsOf(state, service).stream()
                .filter(group -> named != null || isUser(group.claims(), name))
                .filter(group ->
                    request.getNode().isEmpty() || group.nodeId().equals(nodes.getFirst().getId()))
                .toList();
        if (groups.isEmpty()) {
          throw notFound("%s has no volume or kept disk on any node that was asked", name);
        }
        return groups;
      }
    }
  }

  /// Chooses the newest of the listed checkpoints that fits the request, for each replica.
  static List<VolumeCheckpoint> choose(CheckpointList listed, RevertVolumeRequest request)
      throws Rejection {
    var asked = request.getCheckpointsList();
    var chosen = new ArrayList<VolumeCheckpoint>();
    for (var each : listed.getCheckpointsList()) {
      var isTemporary = each.getName().startsWith(StackCopies.CHECKPOINT_PREFIX);
      if ((asked.isEmpty() ? !isTemporary : asked.stream().anyMatch(ref -> isNamed(each, ref)))
          && chosen.stream().noneMatch(newer -> overlap(newer, each))) {
        chosen.add(each);
      }
    }
    var name = request.getName();
    if (chosen.isEmpty()) {
      throw notFound(
          "%s has no checkpoint%s%s: \"skein volume checkpoints\" lists them",
          name,
          asked.isEmpty() ? "" : " " + String.join(", ", asked),
          listed.getWarningsCount() == 0 ? "" : " (" + listed.getWarnings(0) + ")");
    }
    if (chosen.size() > 1 && !chosen.stream().allMatch(it -> isUser(it.getClaimsList(), name))) {
      throw invalid(
          "several volumes named %s have checkpoints: name a replica, a checkpoint's id, or --node",
          name);
    }
    return chosen;
  }

  private static boolean isNamed(VolumeCheckpoint checkpoint, String ref) {
    return (!ref.isEmpty() && checkpoint.getName().equals(ref))
        || (ref.length() >= ID_CHARS_MIN && checkpoint.getId().startsWith(ref));
  }

  private static boolean overlap(VolumeCheckpoint one, VolumeCheckpoint other) {
    return !Collections.disjoint(one.getVolumesList(), other.getVolumesList())
        && (one.getNodeId().equals(other.getNodeId())
            || !Collections.disjoint(
                VolumeGroup.replicas(one.getClaimsList()),
                VolumeGroup.replicas(other.getClaimsList())));
  }

  /// Begins a return to each of the checkpoints.
  record Revert(List<VolumeCheckpoint> chosen, Inventories found, IdSource ids, Instant now)
      implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var rules = new CheckpointRules(state, now);
      var changes = new ArrayList<Change>();
      var warnings = new ArrayList<String>();
      for (var checkpoint : chosen) {
        requireHere(state, checkpoint);
        var job = rules.revert(ids.next(), checkpoint);
        changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job));
        var group = VolumeGroup.of(state, job.getSourceNodeId(), job.getVolumesList());
        group.volumes().stream()
            .filter(name -> !job.getVolumesList().contains(name))
            .map("volume %s is not in the checkpoint, and stays as it is"::formatted)
            .forEach(warnings::add);
      }
      return new AdmissionResult("", changes, warnings);
    }

    /// Without replicas, nothing tells whether another node's volume is the same one.
    private void requireHere(ClusterState state, VolumeCheckpoint checkpoint) throws Rejection {
      for (var name : checkpoint.getVolumesList()) {
        var holders =
            found.byNode().entrySet().stream()
                .filter(node -> VolumeFinder.stored(node.getValue(), name) != null)
                .map(node -> VolumeJobs.nodeName(state, node.getKey()))
                .toList();
        if (checkpoint.getClaimsCount() == 0
            && !holders.isEmpty()
            && !holders.contains(checkpoint.getNode())) {
          throw Rejection.precondition(
              "node %s has a volume %s, which may be another one: move it to node %s first, or make"
                  + " a new volume with \"skein volume recover\"",
              holders.getFirst(), name, checkpoint.getNode());
        }
      }
    }
  }
}
