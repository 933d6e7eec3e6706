package dev.skein.manager.access.owner;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.Tenant;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// Decides which stack a volume's snapshot belongs to. Snapshots outlive their volumes and stacks,
/// and another team may reuse those names, so a name alone proves nothing. Pure.
public final class SnapshotOwners {
  private static final int DEPLOYERS_MAX = 16;
  private static final Timestamp END_OF_TIME =
      Times.timestamp(Instant.parse("9999-01-01T00:00:00Z"));

  private SnapshotOwners() {}

  /// Whether the user may see and read a snapshot. An admin may read all. A deployer may read those
  /// that this cluster made for one of their stacks, if the stack or the volume has existed ever
  /// since, or if they were its deployer then.
  public static boolean mayRead(ClusterState state, Principal user, VolumeSnapshot snapshot) {
    if (Principals.has(user, UserRole.USER_ROLE_ADMIN)) {
      return true;
    }
    var swarms = List.of(BackupRepositories.swarm(state), BackupRepositories.formerSwarm(state));
    if (user.getRole() != UserRole.USER_ROLE_DEPLOYER || !swarms.contains(snapshot.getSwarm())) {
      return false;
    }
    var tenant = new Tenant(user, state);
    var stack = snapshot.getStack();
    if (stack.isEmpty()) {
      return isOfPresentServices(tenant, snapshot);
    }
    if (!tenant.hasStack(stack)) {
      return false;
    }
    var account = state.byName(Kinds.USER, user.getUser());
    return (account != null && snapshot.getDeployerIdsList().contains(account.getId()))
        || Stream.concat(createdAt(state, stack), ownedSince(state, snapshot.getVolume(), stack))
            .anyMatch(since -> Times.compare(since, snapshot.getTime()) <= 0);
  }

  /// Snapshots of earlier releases name no stack. Those of bind mounts have no claims.
  private static boolean isOfPresentServices(Tenant tenant, VolumeSnapshot snapshot) {
    var volume = snapshot.getVolume();
    return snapshot.getClaimsCount() > 0
        && tenant.hasStack(owner(tenant.state(), volume))
        && snapshot.getClaimsList().stream()
            .map(claim -> tenant.state().serviceByName(claim.getService()))
            .allMatch(service ->
                service != null
                    && tenant.hasStack(Stacks.owner(Kinds.SERVICE, service))
                    && Times.compare(service.getCreatedAt(), snapshot.getTime()) <= 0);
  }

  /// Records the owners in a backup's snapshots. Where a deployer chooses the retention, it is
  /// limited to the time for which the stack has had these volumes.
  public static void record(ClusterState state, VolumeJob.Builder backup) {
    if (FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return;
    }
    var starts = new ArrayList<Timestamp>();
    for (var snapshot : backup.getSnapshotsBuilderList()) {
      var stack = owner(state, snapshot.getVolume());
      if (stack.isEmpty() || backup.containsOutside(snapshot.getVolume())) {
        continue;
      }
      snapshot.setStack(stack).addAllDeployerIds(deployerIds(state, stack));
      if (snapshot.getDeployerIdsCount() > 0) {
        var services =
            snapshot.getClaimsList().stream()
                .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
                .map(Service::getCreatedAt);
        starts.add(
            Stream.concat(services, ownedSince(state, snapshot.getVolume(), stack))
                .min(Times::compare)
                .orElse(END_OF_TIME));
      }
    }
    starts.stream().max(Times::compare).ifPresent(backup::setRetentionSince);
    var node = state.node(backup.getSourceNodeId());
    if (backup.hasRetentionSince()
        && node != null
        && FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      // The node would ignore the limit. The first backup after its upgrade catches up.
      backup
          .getBackupBuilder()
          .clearKeepLast()
          .clearKeepDaily()
          .clearKeepWeekly()
          .clearKeepMonthly();
    }
  }

  /// Returns the one stack that owns a volume now, or "".
  private static String owner(ClusterState state, String volume) {
    var replica = AnonymousVolumes.parse(volume);
    if (replica != null) {
      var service = state.serviceByName(replica.service());
      return service == null ? "" : Stacks.owner(Kinds.SERVICE, service);
    }
    var stacks = new Owners(state, List.of()).ofVolume(volume);
    return stacks.size() == 1 ? stacks.getFirst() : "";
  }

  private static List<String> deployerIds(ClusterState state, String stack) {
    return state.objects(Kinds.USER).values().stream()
        .filter(user -> user.getSpec().getRole() == UserRole.USER_ROLE_DEPLOYER)
        .filter(user ->
            user.getSpec().getStacksList().stream().anyMatch(own -> Owners.covers(own, stack)))
        .sorted(Comparator.comparing(User::getCreatedAt, Times::compare))
        .limit(DEPLOYERS_MAX)
        .map(User::getId)
        .toList();
  }

  /// A stack that Docker's client has deployed has only its services.
  private static Stream<Timestamp> createdAt(ClusterState state, String stack) {
    return Stream.concat(
        Stream.ofNullable(state.byName(Kinds.STACK, stack)).map(Stack::getCreatedAt),
        Stacks.members(state, Kinds.SERVICE, stack).values().stream().map(Service::getCreatedAt));
  }

  private static Stream<Timestamp> ownedSince(ClusterState state, String volume, String stack) {
    var record = state.objects(Kinds.OWNERSHIP).get(Owners.VOLUME + volume);
    return record != null && !record.getProvisional() && record.getStacksList().contains(stack)
        ? Stream.of(record.getCreatedAt())
        : Stream.empty();
  }
}
