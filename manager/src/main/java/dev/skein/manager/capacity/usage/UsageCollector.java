package dev.skein.manager.capacity.usage;

import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.leader.ManagerConfig;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.proto.v1.UsageRecordsGrpc;
import dev.skein.state.ClusterStore;
import io.grpc.BindableService;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a manager's usage history, on two threads that nothing else waits for. One thread records
/// while the manager leads. The other keeps asking all other managers for missing records.
public final class UsageCollector implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(UsageCollector.class);

  /// The sampling interval, which equals the nodes' reporting interval.
  private static final long SAMPLE_MILLIS = 2_000;

  /// How long after a step's end the leader stores it, and the other managers ask for it.
  private static final long RECORD_DELAY_MILLIS = 50;

  private static final long COPY_DELAY_MILLIS = 1_000;

  /// With [UsageReplication#ANSWER_BYTES], a manager catches up at 4 MiB/s at most.
  private static final Duration COPY_PAUSE = Duration.ofMillis(250);

  private static final int COPY_SECONDS = 8;

  private final ManagerConfig config;
  private final ClusterStore cluster;
  private final UsageStore store;
  private final Copying copying;

  public UsageCollector(ManagerConfig config, ClusterStore cluster, ManagerChannels channels) {
    this.config = config;
    this.cluster = cluster;
    this.store = new UsageStore(config.usage());
    this.copying = new Copying(channels);
  }

  public BindableService service() {
    return new UsageService(cluster, store, config.clock());
  }

  public UsageStore store() {
    return store;
  }

  public LeaderRoutine recording(ClusterStats stats) {
    return new LeaderThread("usage-recorder") {
      @Override
      protected void run() {
        var recorder = new UsageRecorder(store);
        while (pause(untilNext(SAMPLE_MILLIS, RECORD_DELAY_MILLIS))) {
          recorder.sample(now(), cluster.state(), stats.fresh());
        }
      }
    };
  }

  public void start() {
    copying.begin();
  }

  @Override
  public void close() {
    copying.end();
    store.close();
  }

  private long now() {
    return config.clock().instant().getEpochSecond();
  }

  private Duration untilNext(long periodMillis, long delayMillis) {
    var passed = Math.floorMod(config.clock().millis() - delayMillis, periodMillis);
    return Duration.ofMillis(periodMillis - passed);
  }

  private final class Copying extends LeaderThread {
    private final ManagerChannels channels;

    Copying(ManagerChannels channels) {
      super("usage-copier");
      this.channels = channels;
    }

    @Override
    protected void run() {
      while (pause(
          untilNext(TimeUnit.SECONDS.toMillis(RetentionTier.FINE.step), COPY_DELAY_MILLIS))) {
        for (var node : cluster.state().nodes().values()) {
          var address = node.getManagerStatus().getAddr();
          if (!address.isEmpty() && !node.getId().equals(config.nodeId())) {
            copyFrom(address);
          }
        }
      }
    }

    private void copyFrom(String address) {
      var copies = new UsageReplication(store);
      try {
        for (var again = true; again && store.hasRoom(); ) {
          var inventory = copies.inventory(now());
          var answer =
              UsageRecordsGrpc.newBlockingV2Stub(channels.now(address))
                  .withDeadlineAfter(COPY_SECONDS, TimeUnit.SECONDS)
                  .copy(inventory);
          again = copies.take(answer) && pause(COPY_PAUSE);
        }
      } catch (StatusException | IllegalStateException e) {
        // The other manager is down, or this manager is closing.
        LOG.debug("no history of usage from {}: {}", address, e.getMessage());
      }
    }
  }
}
