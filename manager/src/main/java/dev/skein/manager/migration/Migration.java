package dev.skein.manager.migration;

import dev.skein.common.time.Times;
import dev.skein.manager.access.owner.OwnerRecords;
import dev.skein.manager.exception.ExceptionMigration;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.tunnel.state.AutomaticEncryption;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.StateLimits;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Computes the changes that bring a state to a feature level. Pure.
///
/// Each step finds its work in the state, and a mark on the cluster is cleared only after the steps
/// that depend on it. So any leader can continue after any change set. No step removes an object or
/// changes what a task runs.
public final class Migration {
  private static final int FIRST_RELEASE = 1;

  /// The level that changed the defaults that [OldDefaults] describes.
  private static final int NEW_DEFAULTS = 7;

  private static final int OWNERS = 9;

  /// From this level on, a node says if its list of volumes lacks those of a missing disk.
  private static final int COMPLETE_VOLUME_LISTS = 12;

  private static final int CHANGES_PER_SET = 1_000;

  private Migration() {}

  /// Returns the changes of the next change set, or none if the state has the level.
  public static List<Change> nextChanges(ClusterState state, int targetLevel, Instant now) {
    return nextChanges(state, targetLevel, false, now);
  }

  private static List<Change> nextChanges(
      ClusterState state, int targetLevel, boolean isBackup, Instant now) {
    var cluster = state.cluster();
    if (cluster == null) {
      return List.of();
    }
    if (FeatureLevels.level(cluster) < targetLevel) {
      return List.of(ChangeSets.update(raise(state, cluster, targetLevel, now)));
    }
    return Stream.<Supplier<Stream<Change>>>of(
            () -> markOldVolumeLists(state),
            () -> MissingCodes.fill(state),
            () -> recordOwners(state, cluster),
            () -> recordOldDefaults(state, cluster),
            () -> ExceptionMigration.nextChanges(state, cluster, isBackup))
        .map(step -> oneSet(step.get()))
        .filter(changes -> !changes.isEmpty())
        .findFirst()
        .orElse(List.of());
  }

  /// Migrates a backup's state to this program's level, in memory.
  public static ClusterState toCurrentLevel(ClusterState old, Instant now) throws IOException {
    var state = old;
    while (true) {
      var changes = nextChanges(state, FeatureLevels.PROGRAM, true, now);
      if (changes.isEmpty()) {
        return state;
      }
      var applied = state.apply(state.index() + 1, List.of(ChangeSets.of(now, changes)));
      if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var reason)) {
        throw new IOException("the backup can't be migrated: " + reason);
      }
      state = applied.state();
    }
  }

  /// The old level is the only evidence of which release wrote the objects, so this notes what
  /// follows from it.
  private static Cluster raise(ClusterState state, Cluster cluster, int level, Instant now) {
    var old = FeatureLevels.level(cluster);
    var raised = FeatureLevels.raise(cluster, level);
    raised.setEncryptionUndecided(AutomaticEncryption.isUndecidedAt(level, cluster));
    if (old < OWNERS) {
      raised.setOwnersPending(true);
    }
    if (old < NEW_DEFAULTS) {
      // A clock that is behind must not make an old service count as new, which opens its ports.
      var until =
          state.services().values().stream()
              .map(service -> Times.instant(service.getCreatedAt()))
              .reduce(now, BinaryOperator.maxBy(Comparator.naturalOrder()));
      raised
          .setFormerDefaultsUntil(Times.timestamp(until))
          .setFormerLevelWasFirst(old == FIRST_RELEASE);
    }
    return raised.build();
  }

  /// A volume that such a list lacks must not count as deleted.
  private static Stream<Change> markOldVolumeLists(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node -> FeatureLevels.level(node) < COMPLETE_VOLUME_LISTS)
        .filter(node -> node.getDescription().hasVolumes())
        .filter(node -> !node.getDescription().getVolumes().getIncomplete())
        .map(node -> {
          var marked = node.toBuilder();
          marked.getDescriptionBuilder().getVolumesBuilder().setIncomplete(true);
          return ChangeSets.update(marked.build());
        });
  }

  /// Records who has given each service its DNS names, and the owners of volumes and images.
  private static Stream<Change> recordOwners(ClusterState state, Cluster cluster) {
    var changes = new ArrayList<Change>();
    for (var service : state.services().values()) {
      var recorded =
          service.hasDeployerNames() ? service : NameAuthors.recorded(state, service, _ -> false);
      if (!recorded.equals(service)) {
        changes.add(ChangeSets.update(recorded));
      }
    }
    if (changes.isEmpty() && cluster.getOwnersPending()) {
      changes.addAll(OwnerRecords.due(state, CHANGES_PER_SET));
      if (changes.isEmpty()) {
        changes.add(ChangeSets.update(cluster.toBuilder().clearOwnersPending().build()));
      }
    }
    return changes.stream();
  }

  /// Waits until the cluster can't return to the previous release, which needs the date.
  private static Stream<Change> recordOldDefaults(ClusterState state, Cluster cluster) {
    if (!cluster.hasFormerDefaultsUntil() || FeatureLevels.level(cluster) < FeatureLevels.PROGRAM) {
      return Stream.empty();
    }
    var changes = new ArrayList<Change>();
    for (var service : state.services().values()) {
      var recorded = withOldDefaults(cluster, service);
      if (!recorded.equals(service)) {
        changes.add(ChangeSets.update(recorded));
      }
    }
    if (changes.isEmpty()) {
      var done = cluster.toBuilder().clearFormerDefaultsUntil().clearFormerLevelWasFirst();
      changes.add(ChangeSets.update(done.build()));
    }
    return changes.stream();
  }

  private static Service withOldDefaults(Cluster cluster, Service service) {
    return service.toBuilder()
        .setFromFirstRelease(OldDefaults.isFromFirstRelease(cluster, service))
        .setLongBackupPause(OldDefaults.hasLongPauseLimit(cluster, service))
        .build();
  }

  /// Returns the first changes that fit into one change set.
  private static List<Change> oneSet(Stream<Change> changes) {
    var set = new ArrayList<Change>();
    var bytes = 0L;
    for (var change : changes.limit(CHANGES_PER_SET).toList()) {
      bytes += change.getSerializedSize();
      if (bytes > StateLimits.BYTES_PER_SET / 2 && !set.isEmpty()) {
        break;
      }
      set.add(change);
    }
    return set;
  }
}
