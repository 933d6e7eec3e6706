package dev.skein.node.backup;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.proto.v1.RestoreSource;
import dev.skein.state.ClusterState;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Chooses the backup for a restore. It refuses to guess, because a drill's copy of a swarm looks
/// like a swarm that went on after a restore. Pure.
final class BackupSelector {
  private static final int SHOWN_MAX = 10;

  private BackupSelector() {}

  /// @param all the newest first
  /// @param current this manager's state, if it is one. Then only the backup fits from which it was
  ///   restored.
  static State of(List<State> all, RestoreSource source, @Nullable ClusterState current)
      throws IOException {
    if (all.isEmpty()) {
      throw new IOException(
          "the repository has no backup of a swarm. To get its volumes, add it to a new swarm with"
              + " \"skein volume repository add\"");
    }
    var fitting =
        all.stream()
            .filter(each -> source.getSwarm().isEmpty() || each.swarm().equals(source.getSwarm()))
            .filter(each -> each.id().startsWith(source.getSnapshot()))
            .filter(each -> current == null || isOrigin(each, current))
            .toList();
    if (fitting.isEmpty() && current != null) {
      throw new IOException(
          "this node is part of a swarm that was not restored from this backup: restore on another"
              + " node, or run \"skein swarm leave\" first");
    } else if (fitting.isEmpty()) {
      throw refusal("no backup fits. The latest ones are", all.stream());
    } else if (fitting.size() > 1 && !source.getSnapshot().isEmpty()) {
      throw refusal("several snapshots begin with " + source.getSnapshot(), fitting.stream());
    }
    var swarms = new HashSet<String>();
    var latest = fitting.stream().filter(each -> swarms.add(each.swarm())).toList();
    if (latest.size() > 1) {
      throw refusal(
          "the repository has backups of several swarms: choose one with --swarm", latest.stream());
    }
    var complete =
        fitting.stream().filter(each -> !BackupRetention.is(each, Kind.INCOMPLETE)).findFirst();
    if (complete.isPresent() && !complete.get().equals(fitting.getFirst())) {
      throw refusal(
          "the latest backup lacks images: choose it or an older one with --snapshot",
          Stream.of(fitting.getFirst(), complete.get()));
    }
    return fitting.getFirst();
  }

  private static boolean isOrigin(State backup, ClusterState current) {
    var restoration = Objects.requireNonNull(current.cluster()).getRestoration();
    return backup.swarm().equals(BackupRepositories.formerSwarm(current))
        && backup.created().equals(Times.instant(restoration.getBackupCreatedAt()));
  }

  private static IOException refusal(String reason, Stream<State> backups) {
    return new IOException(
        backups
            .limit(SHOWN_MAX)
            .map(each ->
                "snapshot %.8s of swarm %s (%s, %s)"
                    .formatted(
                        each.id(),
                        each.swarm(),
                        each.kind(),
                        each.created().truncatedTo(ChronoUnit.SECONDS)))
            .collect(Collectors.joining("; ", reason + ": ", "")));
  }
}
