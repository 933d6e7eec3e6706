package dev.skein.manager.backup;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.query.RestoredTokens;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.migration.Migration;
import dev.skein.manager.stack.CopiedServices;
import dev.skein.manager.stack.ExpiringStacks;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Restoration;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;

/// Turns a backup into the restored swarm's first state, with one new node as the only manager.
/// Does no I/O.

public final class RestoredState {
  private static final Duration REJOIN_WITHIN = Duration.ofMinutes(5);

  private RestoredState() {}

  /// Returns the backup with its state at this program's feature level, as the other methods need
  /// it.
  public static ClusterBackup migrated(ClusterBackup backup, Instant now) throws IOException {
    return new ClusterBackup(backup.info(), Migration.toCurrentLevel(backup.state(), now));
  }

  /// Returns the restored swarm's cluster object. It has new join tokens and a new unlock key,
  /// because those of the backup may have been revoked or lost since.
  public static Cluster cluster(
      ClusterBackup backup, RestoreRequest request, Instant now, SecureRandom random) {
    var cluster =
        Objects.requireNonNull(backup.state().cluster()).toBuilder()
            .clearUpgrade()
            .clearReboot()
            .clearBackupStatus();
    if (request.getDropNodes()) {
      cluster.setRootCa(RootAuthority.create(now, random)).clearRootRotation().clearRemovedNodes();
    }
    cluster.setJoinTokens(JoinToken.createBoth(cluster.getRootCa(), random));
    if (cluster.hasRootRotation()) {
      var rotation = cluster.getRootRotationBuilder();
      rotation.setJoinTokens(JoinToken.createBoth(rotation.getNext(), random));
    }
    if (!cluster.getUnlockKey().isEmpty()) {
      cluster.setUnlockKey(UnlockKey.generate(random).text());
    }
    // The last index of the lost log, or of an earlier restore's log, is unknown. The time in
    // milliseconds exceeds both, unless a log grew by more than 1000 entries a second on average.
    // A copy needs one more entry, which stops its services.
    var index = Math.max(backup.state().index() + (request.getCopy() ? 2 : 1), now.toEpochMilli());
    return cluster
        .setRestoration(
            Restoration.newBuilder()
                .setIndex(index)
                .setCopy(request.getCopy())
                .addAllStoppedServiceIds(
                    CopiedServices.toStartLater(backup.state(), request.getCopy()))
                .setFormerIndex(cluster.getRestoration().getIndex())
                .setRestoredAt(Times.timestamp(now))
                .setBackupCreatedAt(backup.info().getCreatedAt())
                .setRejoinWithin(
                    request.hasRejoinWithin()
                        ? request.getRejoinWithin()
                        : Times.proto(REJOIN_WITHIN)))
        .build();
  }

  /// Returns the restored swarm's first state. Tasks are unchanged: the planners replace those of
  /// dropped nodes. A reboot is forgotten, and so is its drain.
  ///
  /// @param cluster from [#cluster]
  /// @param self the new manager. It inherits labels and availability from the node whose place it
  ///   takes. Replicas with data wait for that node, as for a dropped one, until a machine reports
  ///   that it has the node's volumes.
  /// @throws IOException if the state has no room for the new manager
  public static ClusterState of(
      ClusterBackup stored, RestoreRequest request, Cluster cluster, Node self) throws IOException {
    var restoration = cluster.getRestoration();
    var backup =
        restoration.getCopy()
            ? BackupStateEditor.changed(stored, CopiedServices.stopAll(stored.state()))
            : stored;
    var changes = ChangeSet.newBuilder().setProposedAt(restoration.getRestoredAt());
    var heir = self.toBuilder();
    var replacedIds = new HashSet<String>();
    var restored = cluster;
    for (var holder : VolumeClaimHolders.of(backup.state())) {
      var node = Reboots.undrained(holder, Reboots.of(backup.state()));
      var isMember = backup.state().node(node.getId()) != null;
      var replaced = isMember && isReplaced(node, self);
      if ((replaced || request.getDropNodes()) && node.getVolumeClaimsCount() > 0) {
        restored = VolumeClaimHolders.withRemoved(backup.state(), restored, node);
      }
      if (!isMember) {
        continue;
      }
      if (replaced) {
        replacedIds.add(node.getId());
        heir.getSpecBuilder().putAllLabels(node.getSpec().getLabelsMap());
        if (request.getAvailability() == NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED) {
          heir.getSpecBuilder().setAvailability(node.getSpec().getAvailability());
        }
      }
      changes.addChanges(
          replaced || request.getDropNodes()
              ? ChangeSets.remove(Kinds.NODE, node.getId())
              : ChangeSets.update(awaited(node, restoration)));
    }
    UnaryOperator<String> renamed = id -> replacedIds.contains(id) ? self.getId() : id;
    for (var job : backup.state().objects(Kinds.VOLUME_JOB).values()) {
      if (!StandbySettings.isStandby(job) || VolumeJobs.isFinished(job)) {
        changes.addChanges(restored(job, renamed, request.getDropNodes(), restoration));
      } else if (replacedIds.contains(job.getTargetNodeId())) {
        // Other standbys go on, or allow a failover. None may copy the new manager's empty volume.
        var ended = job.toBuilder().setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
        ended.setPhaseSince(restoration.getRestoredAt()).setMessage("the swarm was restored");
        changes.addChanges(
            ChangeSets.update(Kinds.VOLUME_JOB, ended.setTargetNodeId(self.getId()).build()));
      }
    }
    for (var stack : backup.state().objects(Kinds.STACK).values()) {
      if (stack.hasExpiry()) {
        changes.addChanges(
            ExpiringStacks.restored(stack, Times.instant(restoration.getRestoredAt())));
      }
    }
    for (var record : backup.state().objects(Kinds.PROBLEM_RECORD).values()) {
      changes.addChanges(ChangeSets.remove(Kinds.PROBLEM_RECORD, record.getId()));
    }
    changes.addAllChanges(RestoredTokens.changes(backup.state(), request.getRevokeTokens()));
    changes.addChanges(ChangeSets.create(heir.build())).addChanges(ChangeSets.update(restored));
    var applied = backup.state().apply(restoration.getIndex(), List.of(changes.build()));
    if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var reason)) {
      throw new IOException("the backup can't be restored: " + reason);
    }
    return applied.state();
  }

  /// The lost swarm may have continued a job. Undoing a move or a restore could then unseal an
  /// outdated copy, so a job that has not switched is forgotten, and its seals stay. A job that has
  /// switched continues, unless its nodes are dropped.
  ///
  /// @param renamed gives a node's id in the restored swarm
  private static Change restored(
      VolumeJob job, UnaryOperator<String> renamed, boolean dropsNodes, Restoration restoration) {
    var target = renamed.apply(job.getTargetNodeId());
    var source = renamed.apply(job.getSourceNodeId());
    var kept = job.toBuilder().setSourceNodeId(source).setTargetNodeId(target).build();
    var isOfDropped = dropsNodes && kept.equals(job);
    // Undoing a checkpoint would delete it, although the lost swarm may have completed it.
    if (job.getType() != VolumeJobType.VOLUME_JOB_TYPE_BACKUP
        && (VolumeJobs.isBeforeSwitch(job) || isOfDropped)) {
      return ChangeSets.remove(Kinds.VOLUME_JOB, job.getId());
    }
    return ChangeSets.update(
        Kinds.VOLUME_JOB,
        VolumeJobs.isBeforeSwitch(job)
            ? VolumeJobs.failed(
                kept, "the swarm was restored", Times.instant(restoration.getRestoredAt()))
            : kept);
  }

  /// Several nodes may share an address, with different names and ports.
  private static boolean isReplaced(Node old, Node self) {
    return old.getManagerStatus().getAddr().equals(self.getManagerStatus().getAddr())
        || (old.getStatus().getAddr().equals(self.getStatus().getAddr())
            && old.getDescription().getHostname().equals(self.getDescription().getHostname()));
  }

  /// Returns the node as a worker. The dispatcher waits longer for a node that has been unknown
  /// since the restore.
  private static Node awaited(Node node, Restoration restoration) {
    var worker = node.toBuilder().clearManagerStatus().clearManagerProblem();
    worker.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER);
    if (!NodeStates.isDown(node)) {
      worker
          .getStatusBuilder()
          .clearRestartUntil()
          .setState(NodeState.NODE_STATE_UNKNOWN)
          .setMessage("not heard of since the restore")
          .clearMessageCode()
          .setSince(restoration.getRestoredAt());
    }
    return worker.build();
  }
}
