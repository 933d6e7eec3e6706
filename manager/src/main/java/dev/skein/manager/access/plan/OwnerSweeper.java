package dev.skein.manager.access.plan;

import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.access.owner.VolumeUses;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Removes the [Ownership] of volumes whose data is gone. The state shows neither retained copies
/// nor checkpoints, so every node must confirm that it has none.
public final class OwnerSweeper extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(OwnerSweeper.class);
  private static final Duration PERIOD = Duration.ofMinutes(5);
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final int REMOVALS_MAX = 1_000;

  private final ClusterStore store;
  private final VolumeQueries questions;
  private final InstantSource clock;

  public OwnerSweeper(ClusterStore store, VolumeQueries questions, InstantSource clock) {
    super("owner-sweeper");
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
        LOG.debug("the owners of removed volumes stay until the next round: {}", e.getMessage());
      }
    }
  }

  /// Asks the nodes if a record may be obsolete, and waits for its removal.
  public void sweep() throws StatusException, InterruptedException {
    var gone = unused(store.state());
    if (gone.isEmpty()) {
      return;
    }
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().setNamesOnly(true);
    var answers = questions.askAll(store.state().nodes().values(), question, PATIENCE);
    var state = store.state();
    for (var node : state.nodes().values()) {
      var answer = answers.get(node.getId());
      if (answer == null || !answer.getError().isEmpty()) {
        return;
      }
      var found = answer.getInventory();
      found.getVolumesList().forEach(volume -> keepRecords(gone, volume.getName()));
      found.getRetiredList().forEach(copy -> keepRecords(gone, copy.getName()));
      found
          .getCheckpointsList()
          .forEach(kept -> kept.getVolumesList().forEach(name -> keepRecords(gone, name)));
    }
    gone.keySet().retainAll(unused(state).keySet());
    var removals =
        gone.values().stream()
            .limit(REMOVALS_MAX)
            .map(each -> ChangeSets.remove(Kinds.OWNERSHIP, each.getId(), each.getVersion()))
            .toList();
    if (!removals.isEmpty()) {
      var _ = UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), removals)));
    }
  }

  private static void keepRecords(Map<String, Ownership> unused, String volume) {
    unused.remove(volume);
    var replica = AnonymousVolumes.parse(volume);
    if (replica != null) {
      unused.remove(ServiceNames.PREFIX + replica.service());
    }
  }

  /// The records that no service, job or node accounts for, by volume, or by id for a service's
  /// name. A removed node may join again with its volumes.
  private static Map<String, Ownership> unused(ClusterState state) {
    var unused = new TreeMap<String, Ownership>();
    for (var record : VolumeName.ANY.records(state)) {
      if (record.getNodeIdsList().stream().allMatch(id -> state.node(id) != null)) {
        unused.put(Owners.volume(record), record);
      }
    }
    ServiceNames.listUnusedRecords(state).forEach(record -> unused.put(record.getId(), record));
    new VolumeUses(state).names().forEach(unused::remove);
    for (var job : state.objects(Kinds.VOLUME_JOB).values()) {
      job.getVolumesList().forEach(name -> keepRecords(unused, name));
    }
    return unused;
  }
}
