package dev.skein.manager.backup;

import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Cluster;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Starts the leader's scheduled backups. The due time is in the cluster's [BackupStatus], so a new
/// leader continues the schedule, and makes up for missed times with one backup. A repository also
/// gets a backup after each change to the deployed objects.
public final class BackupScheduler extends LeaderThread {
  /// A backup that takes longer than this is reported as failed until it ends.
  static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  /// How often the leader looks for changes that the repository lacks.
  static final Duration GATHER = Duration.ofSeconds(20);

  private final ClusterStore store;
  private final ScheduledBackup scheduled;
  private final InstantSource clock;

  /// The start times of running backups, by directory or repository. The backups outlive a
  /// leadership, because nothing can end a call to a mount that hangs.
  private final Map<String, Instant> writing = new ConcurrentHashMap<>();

  /// The deployed objects at the start of this manager's last backup. A new leader backs up again.
  private volatile List<?> saved = List.of();

  private volatile Instant comparedAt = Instant.EPOCH;

  /// @param nodeId this manager's
  public BackupScheduler(
      ClusterStore store,
      String nodeId,
      RepositoryWriter writer,
      InstantSource clock,
      SecureRandom random) {
    super("backup-scheduler");
    this.store = store;
    this.clock = clock;
    scheduled = new ScheduledBackup(store, nodeId, writer, clock, random);
  }

  @Override
  protected void run() {
    while (pause(LOOK_AGAIN)) {
      var state = store.state();
      if (state.clusterOrEmpty().getSpec().hasBackup() || awaitChange(store, state)) {
        look(scheduled::run);
      }
    }
  }

  /// Starts the backup if it is due. A directory gets one backup at a time, so a mount that hangs
  /// costs one thread and does not delay a backup to another directory.
  void look(Runnable backup) {
    // Read this before the state, or a backup that ends in between would look due and unstarted.
    var begun = Map.copyOf(writing);
    var state = store.state();
    var cluster = state.cluster();
    var now = clock.instant();
    if (cluster == null || !cluster.getSpec().hasBackup() || ClusterCopy.is(cluster)) {
      return;
    }
    var config = cluster.getSpec().getBackup();
    var isDue = ScheduledBackup.isDue(cluster, now);
    var place = config.getDirectory() + config.getRepository();
    var since = begun.get(place);
    if (config.getRepository().isEmpty()) {
      if (isDue && since == null) {
        start(place, backup);
      } else if (isDue && since != null && Duration.between(since, now).compareTo(PATIENCE) >= 0) {
        scheduled.recordHanging(cluster, since);
      }
    } else if (since == null && (isDue || isTimeToCompare(cluster, now))) {
      // Each call to a repository has a deadline, so no backup hangs there.
      var deployed = deployed(state);
      comparedAt = now;
      if (isDue || !deployed.equals(saved)) {
        saved = deployed;
        start(place, backup);
      }
    }
  }

  /// Whether to look for changes now. After a failure, the retry includes the changes.
  private boolean isTimeToCompare(Cluster cluster, Instant now) {
    return cluster.getBackupStatus().getError().isEmpty()
        && Duration.between(comparedAt, now).abs().compareTo(GATHER) >= 0;
  }

  /// Returns the parts of the state that deployments change, and those that locate volumes. Tasks
  /// and an autoscaler's decisions are left out, because they change all the time.
  private static List<?> deployed(ClusterState state) {
    var parts = new ArrayList<Object>();
    for (var service : state.services().values()) {
      var spec = service.getSpec();
      parts.add(spec.hasAutoscale() ? spec.toBuilder().clearMode().build() : spec);
    }
    for (var kind : List.of(Kinds.SECRET, Kinds.CONFIG, Kinds.STACK_DEFINITION)) {
      state.objects(kind).values().forEach(parts::add);
    }
    for (var repository : state.objects(Kinds.REPOSITORY).values()) {
      parts.add(List.of(repository.getSpec(), repository.getResticId()));
    }
    state.objects(Kinds.NETWORK).values().forEach(network -> parts.add(network.getId()));
    for (var image : state.objects(Kinds.IMAGE).values()) {
      parts.add(List.of(image.getId(), Set.copyOf(ImageTags.all(image))));
    }
    VolumeClaimHolders.of(state).forEach(node -> parts.add(node.getVolumeClaimsList()));
    return parts;
  }

  private void start(String place, Runnable backup) {
    writing.put(place, clock.instant());
    Thread.ofPlatform()
        .daemon()
        .name("backup")
        .start(() -> {
          try {
            backup.run();
          } finally {
            writing.remove(place);
          }
        });
  }
}
