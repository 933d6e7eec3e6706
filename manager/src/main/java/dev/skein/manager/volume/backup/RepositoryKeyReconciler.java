package dev.skein.manager.volume.backup;

import dev.skein.common.time.Times;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Gives each repository its key for workers, and reseals the cluster's backups after a change of
/// the password. Each repository has its own thread, so that an unreachable one delays no other.
///
/// A repository from before sealed backups may be unreachable. Until its key exists, workers get
/// the password that they already know, so that their backups continue.
public final class RepositoryKeyReconciler extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(RepositoryKeyReconciler.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  static final Duration RETRY_INTERVAL = Duration.ofMinutes(1);

  /// Finds the snapshots that a user has removed, and a backup that was under way with the previous
  /// password.
  static final Duration RESCAN_INTERVAL = Duration.ofMinutes(30);

  private final ClusterStore store;
  private final RepositoryKeys keys;
  private final String nodeId;
  private final InstantSource clock;

  private record Attempt(Instant startedAt, Future<?> work) {}

  /// @param nodeId this manager's
  public RepositoryKeyReconciler(
      ClusterStore store, RepositoryKeys keys, String nodeId, InstantSource clock) {
    super("repository-keys");
    this.store = store;
    this.keys = keys;
    this.nodeId = nodeId;
    this.clock = clock;
  }

  @Override
  protected void run() {
    var threads = Executors.newVirtualThreadPerTaskExecutor();
    Map<String, Attempt> attempts = new HashMap<>();
    try {
      ClusterState state;
      do {
        // An attempt that ends after this has recorded its result in a later state.
        var running = new HashMap<>(attempts);
        running.values().removeIf(attempt -> attempt.work.isDone());
        state = store.state();
        var repositories = state.objects(Kinds.REPOSITORY);
        attempts.keySet().removeIf(id -> repositories.get(id) == null);
        for (var repository : repositories.values()) {
          var id = repository.getId();
          var last = attempts.get(id);
          var now = clock.instant();
          if (!running.containsKey(id)
              && isDue(state, repository, last == null ? Instant.EPOCH : last.startedAt, now)) {
            attempts.put(id, new Attempt(now, threads.submit(() -> reconcile(id))));
          }
        }
      } while (pause(POLL_INTERVAL) && (isBusy(attempts) || awaitChange(store, state)));
    } finally {
      threads.shutdownNow();
    }
  }

  private static boolean isBusy(Map<String, Attempt> attempts) {
    return attempts.values().stream().anyMatch(attempt -> !attempt.work.isDone());
  }

  /// @param last when this leader began its previous attempt
  static boolean isDue(ClusterState state, Repository repository, Instant last, Instant now) {
    if (!RepositoryPasswords.areProtected(state) || ClusterCopy.is(state.cluster())) {
      return false;
    }
    if (isAwaited(state, repository)) {
      return true;
    }
    if (repository.getResticId().isEmpty()) {
      // Nothing has used it yet. Its share may not be mounted, so it must not be created now.
      return !repository.hasKeyring();
    }
    var keyring = repository.getKeyring();
    var elapsed = Duration.between(last, now).abs();
    if (keyring.hasFailedAt() || !repository.hasKeyring()) {
      return elapsed.compareTo(RETRY_INTERVAL) >= 0;
    }
    return keyring.getWorkerPassword().isEmpty()
        || keyring.getResealing()
        // An exposure outlasts the service or the other repository that has caused it.
        || !keyring.equals(RepositoryPasswords.keyring(state, repository).build())
        || ((keyring.getExposedSnapshots() > 0 || keyring.getFormerPasswordsCount() > 0)
            && elapsed.compareTo(RESCAN_INTERVAL) >= 0);
  }

  private static boolean isAwaited(ClusterState state, Repository repository) {
    var name = repository.getSpec().getName();
    return repository.getKeyring().getWorkerPassword().isEmpty()
        && VolumeJobs.unfinished(state).stream()
            .filter(job -> job.getBackup().getRepository().equalsIgnoreCase(name))
            .anyMatch(job -> RepositoryCredentials.awaitsKey(state, job));
  }

  /// Makes one attempt, and records its result.
  void reconcile(String id) {
    try {
      var state = UnaryResponse.await(store.read());
      var repository = state.objects(Kinds.REPOSITORY).get(id);
      if (repository != null) {
        record(repository, attempt(state, repository));
      }
    } catch (StatusException e) {
      LOG.debug("the keys of repository {} wait for the next attempt: {}", id, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Repository attempt(ClusterState state, Repository repository)
      throws InterruptedException {
    var isAwaited = isAwaited(state, repository);
    var keyring = RepositoryPasswords.keyring(state, repository);
    if (repository.getResticId().isEmpty() && !isAwaited) {
      return repository.toBuilder().setKeyring(keyring).build();
    }
    try {
      // Workers get their key first, since resealing takes long.
      var reseals = !keyring.getWorkerPassword().isEmpty() && keyring.getFormerPasswordsCount() > 0;
      if (reseals) {
        keys.reseal(state, repository);
      }
      var result = keys.addWorkerKey(state, repository, isAwaited).toBuilder();
      result.getKeyringBuilder().setResealing(keyring.getResealing() && !reseals);
      return result.build();
    } catch (IOException | RuntimeException e) {
      var name = repository.getSpec().getName();
      LOG.warn("the keys of repository {} can't be updated: {}", name, e.getMessage());
      if (keyring.getWorkerPassword().isEmpty()
          && RepositoryPasswords.isExposed(state, repository)) {
        keyring.setWorkerPassword(keyring.getExposedPassword());
      }
      keyring
          .setError("node %s: %s".formatted(NodeNames.ofId(state, nodeId), e.getMessage()))
          .setFailedAt(Times.timestamp(clock.instant()));
      return repository.toBuilder().setKeyring(keyring).build();
    }
  }

  /// Drops the result if a user has changed the repository meanwhile.
  private void record(Repository before, Repository result)
      throws StatusException, InterruptedException {
    var latest = store.state().objects(Kinds.REPOSITORY).get(before.getId());
    if (latest == null
        || result.equals(before)
        || !latest.getSpec().equals(before.getSpec())
        || !latest.getKeyring().equals(before.getKeyring())) {
      return;
    }
    var updated = latest.toBuilder().setKeyring(result.getKeyring());
    if (latest.getResticId().isEmpty()) {
      updated.setResticId(result.getResticId());
    }
    var change = ChangeSets.update(Kinds.REPOSITORY, updated.build());
    UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), change)));
  }
}
