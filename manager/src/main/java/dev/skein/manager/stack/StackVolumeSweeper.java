package dev.skein.manager.stack;

import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks the nodes to set aside the volumes that go with removed stacks, until none is listed, and
/// to delete the temporary checkpoints of copies. The volumes of an expiring copy are deleted
/// instead.
public final class StackVolumeSweeper extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(StackVolumeSweeper.class);
  private static final Duration PERIOD = Duration.ofSeconds(5);

  private final ClusterStore store;
  private final VolumeQueries questions;

  /// The ids of the temporary checkpoints that are known to be gone.
  private final Set<String> discarded = new HashSet<>();

  public StackVolumeSweeper(ClusterStore store, VolumeQueries questions) {
    super("stack-volume-sweeper");
    this.store = store;
    this.questions = questions;
  }

  @Override
  protected void run() throws InterruptedException {
    while (pause(PERIOD)) {
      sweep();
    }
  }

  /// A node's inventory tells whether a checkpoint is gone, because a failure may have any cause.
  private void discardCheckpoints() throws InterruptedException {
    var state = store.state();
    var jobs = state.objects(Kinds.VOLUME_JOB);
    discarded.removeIf(id -> !jobs.containsKey(id));
    for (var job : jobs.values()) {
      var node = state.node(job.getSourceNodeId());
      if (node == null
          || discarded.contains(job.getId())
          || !StackCopies.isSpentCheckpoint(state, job)) {
        continue;
      }
      try {
        var listing = VolumeQuestion.newBuilder();
        listing.getInventoryBuilder().setNamesOnly(true);
        if (questions.ask(node, listing, PERIOD).getInventory().getCheckpointsList().stream()
            .anyMatch(checkpoint -> checkpoint.getId().equals(job.getId()))) {
          var _ = questions.ask(node, VolumeQuestion.newBuilder().setDiscard(job.getId()), PERIOD);
        }
        discarded.add(job.getId());
      } catch (Rejection e) {
        LOG.debug("checkpoint {} stays until the next round: {}", job.getId(), e.getMessage());
      }
    }
  }

  /// Asks the nodes once, and waits for their responses.
  public void sweep() throws InterruptedException {
    discardCheckpoints();
    for (var stack : store.state().objects(Kinds.STACK).values()) {
      if (!stack.getExpiry().getReached() || !stack.getExpiry().getVolumes()) {
        continue;
      }
      for (var volume : StackVolumes.of(store.state(), stack)) {
        try {
          // A user may have taken the removal back while an earlier node was asked.
          if (store.state().objects(Kinds.STACK).containsKey(stack.getId())) {
            var question =
                stack.getExpiry().getErases()
                    ? VolumeQuestion.newBuilder().setRemove(volume.name())
                    : VolumeQuestion.newBuilder().setSetAside(volume.name());
            var _ = questions.ask(volume.node(), question, PERIOD);
          }
        } catch (Rejection e) {
          LOG.debug("volume {} stays until the next round: {}", volume.name(), e.getMessage());
        }
      }
    }
  }
}
