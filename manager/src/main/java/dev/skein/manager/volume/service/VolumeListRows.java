package dev.skein.manager.volume.service;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.volume.query.StandbyHealth;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RetiredVolume;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Joins a node's report about its volumes with the state's data about them. Pure.
final class VolumeListRows {
  private final ClusterState state;
  private final VolumeBackupStates backups;
  private final StandbyHealth standbys;
  private final boolean forAdmin;

  /// @param forAdmin whether to show why a backup has failed, which may quote a command's output
  VolumeListRows(ClusterState state, boolean forAdmin, StandbyHealth standbys, Instant now) {
    this.state = state;
    this.forAdmin = forAdmin;
    this.backups = new VolumeBackupStates(state, now);
    this.standbys = standbys;
  }

  /// A node's volumes, and then its old copies, the latest first.
  ///
  /// @param node a member, or a removed node
  /// @param inventory null if the node has not answered
  List<ClusterVolume> of(Node node, @Nullable VolumeInventory inventory) {
    var groups = new TreeMap<String, VolumeGroup>();
    for (var group : VolumeGroup.allOn(state, node.getId())) {
      group.volumes().forEach(name -> groups.put(name, group));
    }
    var rows = new ArrayList<ClusterVolume>();
    if (inventory == null) {
      var status = state.node(node.getId()) == null ? "node was removed" : "node does not answer";
      groups.forEach(
          (name, group) -> rows.add(volume(node, name, group).setStatus(status).build()));
      return rows;
    }
    for (var stored : inventory.getVolumesList()) {
      var name = stored.getName();
      var unused = new VolumeGroup(node.getId(), List.of(name), List.of(), List.of(), Map.of());
      var row = volume(node, name, groups.getOrDefault(name, unused));
      if (row.getStatus().isEmpty()) {
        row.setStatus(status(stored));
      }
      rows.add(row.setBytes(stored.getBytes()).build());
    }
    inventory.getRetiredList().stream()
        .sorted(Comparator.comparing(RetiredVolume::getRetiredAt, Times::compare).reversed())
        .forEach(copy -> rows.add(row(node, copy.getName()).setRetired(copy).build()));
    return rows;
  }

  /// A removed service keeps its claims, but is not named. A global service has no claims.
  private List<String> replicas(VolumeGroup group, String name) {
    var claims =
        VolumeBackupStates.claimsOf(state, group, name).stream()
            .filter(claim -> state.serviceByName(claim.getService()) != null)
            .toList();
    var global =
        group.tasks().stream()
            .filter(task -> task.getSlot() == 0)
            .filter(task -> VolumeGroup.volumesOf(state, task, group.nodeId()).contains(name))
            .map(task ->
                Objects.requireNonNull(state.service(task.getServiceId())).getSpec().getName());
    return Stream.concat(VolumeGroup.replicas(claims).stream(), global).distinct().toList();
  }

  private ClusterVolume.Builder volume(Node node, String name, VolumeGroup group) {
    var row = row(node, name).addAllReplicas(replicas(group, name));
    var backup = backups.of(group, name);
    if (backup.last() != null) {
      row.setLastBackup(Times.timestamp(backup.last()));
    }
    row.setBackupProblem(forAdmin ? backup.problem() : backup.problem().split(": ", 2)[0]);
    if (VolumeStandbys.settings(state, group) != null) {
      row.setStandby(standbys.of(group, name));
    }
    var job = VolumeJobs.of(state, node.getId(), List.of(name));
    if (job != null && !VolumeJobs.isFinished(job)) {
      row.setJobId(job.getId()).setStatus(status(job));
    }
    return row;
  }

  private static ClusterVolume.Builder row(Node node, String name) {
    return ClusterVolume.newBuilder()
        .setName(name)
        .setNodeId(node.getId())
        .setNode(NodeNames.of(node))
        .setBytes(-1);
  }

  private String status(VolumeJob job) {
    return switch (job.getType()) {
      case VOLUME_JOB_TYPE_BACKUP -> "being backed up";
      case VOLUME_JOB_TYPE_CHECKPOINT -> "getting a checkpoint";
      case VOLUME_JOB_TYPE_RESTORE ->
          StandbySettings.isFailover(job) ? "failing over" : "being restored";
      default -> "moving to " + VolumeJobs.nodeName(state, job.getTargetNodeId());
    };
  }

  private static String status(StoredVolume stored) {
    if (!stored.getSealedBy().isEmpty()) {
      return "sealed by job " + stored.getSealedBy();
    }
    if (stored.getExternal()) {
      return "has driver options";
    }
    return stored.getAnonymous() ? "anonymous" : "";
  }
}
