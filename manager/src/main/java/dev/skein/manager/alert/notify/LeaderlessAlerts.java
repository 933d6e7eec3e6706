package dev.skein.manager.alert.notify;

import dev.skein.common.file.DurableFile;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The lost quorum as one manager sees it. Each channel's status is in a file of this manager, so
/// the recovery is also told if it takes a restart. Owned by one thread.
public final class LeaderlessAlerts implements AlertSource {
  private static final Logger LOG = LoggerFactory.getLogger(LeaderlessAlerts.class);

  private final ClusterStore store;
  private final String nodeId;
  private final BooleanSupplier hasLeader;
  private final Path directory;
  private final InstantSource clock;
  private final Map<String, AlertChannelStatus> statuses = new HashMap<>();
  private @Nullable Instant lostAt;

  /// @param nodeId this manager's
  public LeaderlessAlerts(
      ClusterStore store,
      String nodeId,
      BooleanSupplier hasLeader,
      Path directory,
      InstantSource clock) {
    this.store = store;
    this.nodeId = nodeId;
    this.hasLeader = hasLeader;
    this.directory = directory;
    this.clock = clock;
  }

  @Override
  public List<AlertChannel> channels() {
    return store.state().objects(Kinds.ALERT_CHANNEL).values().stream()
        .filter(channel -> !Notifier.isHeartbeat(channel))
        .map(it -> it.toBuilder().setStatus(statuses.computeIfAbsent(it.getId(), this::read)))
        .map(AlertChannel.Builder::build)
        .toList();
  }

  private AlertChannelStatus read(String id) {
    try {
      return AlertChannelStatus.parseFrom(Files.readAllBytes(directory.resolve(id)));
    } catch (NoSuchFileException neverTold) {
      return AlertChannelStatus.getDefaultInstance();
    } catch (IOException e) {
      LOG.warn("channel {} may miss the end of a lost quorum: {}", id, e.toString());
      return AlertChannelStatus.getDefaultInstance();
    }
  }

  @Override
  public List<Problem> problems() {
    if (hasLeader.getAsBoolean()) {
      lostAt = null;
      return List.of();
    }
    var now = clock.instant();
    lostAt = lostAt == null ? now : lostAt;
    return List.of(ProblemFinder.withoutQuorum(store.state(), nodeId, lostAt, now).getFirst());
  }

  /// A full disk may be the very reason for the lost quorum, so a failed write stops no message.
  @Override
  public void store(AlertChannel channel, AlertChannelStatus status) {
    statuses.put(channel.getId(), status);
    try {
      DurableFile.createDirectories(directory);
      DurableFile.write(directory.resolve(channel.getId()), status.toByteArray());
    } catch (IOException e) {
      LOG.warn(
          "a restart would forget what channel {} was told: {}", channel.getId(), e.toString());
    }
  }
}
