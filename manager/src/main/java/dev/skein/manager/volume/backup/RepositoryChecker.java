package dev.skein.manager.volume.backup;

import dev.skein.common.time.Times;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.remote.RemoteRepository;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryHealth;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Has a node check each repository when that is due, one at a time, and records the result.
public final class RepositoryChecker extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(RepositoryChecker.class);

  /// This also lets the nodes open their sessions with a new leader.
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(30);

  private static final Duration PATIENCE = Duration.ofHours(1);

  private final ClusterStore store;
  private final RemoteRepository visits;
  private final InstantSource clock;

  /// @param nodeId this manager's
  public RepositoryChecker(
      ClusterStore store, VolumeQueries questions, String nodeId, InstantSource clock) {
    super("repository-checker");
    this.store = store;
    this.visits = new RemoteRepository(questions, nodeId);
    this.clock = clock;
  }

  @Override
  protected void run() throws InterruptedException {
    while (pause(LOOK_AGAIN)) {
      for (var each : RepositoryHealth.all(store.state(), clock.instant())) {
        try {
          if (each.isDue()) {
            var _ = check(each.repository());
          }
        } catch (StatusException e) {
          LOG.warn("the check of repository {} stays due: {}", each.name(), e.getMessage());
        }
      }
    }
  }

  /// Returns the repository with the result.
  Repository check(Repository repository) throws StatusException, InterruptedException {
    var state = store.state();
    var error = "";
    try {
      var node = visits.nodes(state).getFirst();
      var access = RepositoryCredentials.forNode(state, repository, node.getId());
      var _ = visits.questions().ask(node, VolumeQuestion.newBuilder().setCheck(access), PATIENCE);
    } catch (Rejection failed) {
      error = failed.getMessage();
    }
    var latest = store.state().objects(Kinds.REPOSITORY).get(repository.getId());
    if (latest == null) {
      throw Rejection.notFound("repository %s was removed", repository.getSpec().getName());
    }
    var now = clock.instant();
    var checked =
        latest.toBuilder().setCheckedAt(Times.timestamp(now)).setCheckError(error).build();
    UnaryResponse.await(
        store.propose(ChangeSets.of(now, ChangeSets.update(Kinds.REPOSITORY, checked))));
    return checked;
  }
}
