package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/// The status of a repository's checks at one time. Pure.
public record RepositoryHealth(Repository repository, Instant now) {
  private static final Duration INTERVAL = Duration.ofDays(7);

  /// A failed check is repeated after this time, and a check that is this late is overdue.
  private static final Duration GRACE = Duration.ofHours(6);

  /// Returns the repositories that a node has opened.
  public static List<RepositoryHealth> all(ClusterState state, Instant now) {
    return state.objects(Kinds.REPOSITORY).values().stream()
        .filter(it -> !it.getResticId().isEmpty())
        .map(it -> new RepositoryHealth(it, now))
        .toList();
  }

  public String name() {
    return repository.getSpec().getName();
  }

  public boolean isDue() {
    return isDueFor(Duration.ZERO);
  }

  private boolean isDueFor(Duration delay) {
    var spec = repository.getSpec();
    var interval = spec.hasCheckInterval() ? Times.duration(spec.getCheckInterval()) : INTERVAL;
    var pause =
        !repository.getCheckError().isEmpty() && GRACE.compareTo(interval) < 0 ? GRACE : interval;
    var last = repository.hasCheckedAt() ? repository.getCheckedAt() : repository.getCreatedAt();
    return interval.isPositive() && !now.isBefore(Times.instant(last).plus(pause).plus(delay));
  }

  public VolumeBackupStates.Health health() {
    if (!repository.getCheckError().isEmpty()) {
      return VolumeBackupStates.Health.FAILED;
    }
    return isDueFor(GRACE) ? VolumeBackupStates.Health.OVERDUE : VolumeBackupStates.Health.OK;
  }

  /// Explains a failed or overdue check to an admin.
  public String cause() {
    var what =
        repository.getCheckError().isEmpty()
            ? "is overdue"
            : "failed at %s: %s"
                .formatted(
                    Times.instant(repository.getCheckedAt()).truncatedTo(ChronoUnit.SECONDS),
                    repository.getCheckError());
    return "The check of repository %s %s.".formatted(name(), what);
  }

  public String repair() {
    return "Run \"skein volume repository check %s\".".formatted(name());
  }
}
