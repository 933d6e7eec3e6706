package dev.skein.manager.stack;

import dev.skein.manager.access.owner.StackData;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Removes the generated secrets of removed stacks whose data is gone. The state shows neither
/// retained copies nor checkpoints of anonymous volumes, so every node must confirm that it has
/// none.
public final class GeneratedSecretSweeper extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(GeneratedSecretSweeper.class);
  private static final Duration PERIOD = Duration.ofMinutes(5);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final ClusterStore store;
  private final VolumeQueries questions;
  private final InstantSource clock;

  public GeneratedSecretSweeper(ClusterStore store, VolumeQueries questions, InstantSource clock) {
    super("generated-secret-sweeper");
    this.store = store;
    this.questions = questions;
    this.clock = clock;
  }

  @Override
  protected void run() throws InterruptedException {
    while (pause(PERIOD)) {
      try {
        sweep();
      } catch (StatusException e) {
        LOG.debug("unused generated secrets stay until the next round: {}", e.getMessage());
      }
    }
  }

  /// Asks the nodes if a secret may be obsolete, and waits for its removal.
  public void sweep() throws StatusException, InterruptedException {
    var first = store.state();
    var candidates =
        first.objects(Kinds.SECRET).values().stream().filter(it -> isUnused(first, it)).toList();
    if (candidates.isEmpty()) {
      return;
    }
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().setNamesOnly(true);
    var answers = questions.askAll(first.nodes().values(), question, TIMEOUT);
    var volumes = new HashSet<String>();
    for (var node : store.state().nodes().values()) {
      var answer = answers.get(node.getId());
      if (answer == null || !answer.getError().isEmpty()) {
        return;
      }
      var found = answer.getInventory();
      found.getVolumesList().forEach(volume -> volumes.add(volume.getName()));
      found.getRetiredList().forEach(copy -> volumes.add(copy.getName()));
      found.getCheckpointsList().forEach(kept -> volumes.addAll(kept.getVolumesList()));
    }
    for (var secret : candidates) {
      var state = store.state();
      var data = StackData.of(state, secret);
      if (secret.equals(state.objects(Kinds.SECRET).get(secret.getId()))
          && isUnused(state, secret)
          && volumes.stream().noneMatch(data::owns)) {
        remove(state, secret);
      }
    }
  }

  private static boolean isUnused(ClusterState state, Config secret) {
    var stack = Stacks.owner(Kinds.SECRET, secret);
    return secret.getSpec().getGenerate()
        && !secret.getSuperseded()
        && !stack.isEmpty()
        && state.byName(Kinds.STACK, stack) == null
        && state.services().values().stream()
            .noneMatch(service -> Stacks.owner(service.getSpec()).equals(stack))
        && StackData.needing(state, secret).isEmpty();
  }

  /// Admission knows the users outside the stack.
  private void remove(ClusterState state, Config secret)
      throws StatusException, InterruptedException {
    var request =
        RemoveObjectRequest.newBuilder().setKindValue(Kinds.SECRET.number()).setRef(secret.getId());
    List<Change> changes;
    try {
      changes =
          TrialState.ADMISSION
              .validate(state, new Mutation.RemoveObject(request.build()))
              .changes();
    } catch (Rejection used) {
      return;
    }
    var _ = UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), changes)));
    LOG.info("removed generated secret {}: its stack has no data left", secret.getSpec().getName());
  }
}
