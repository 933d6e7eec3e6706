package dev.skein.manager.alert.notify;

import dev.skein.common.time.Times;
import dev.skein.manager.alert.send.AlertSender;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tells each channel of a source's problems. A message is stored before it is sent.
public final class Notifier extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(Notifier.class);
  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final Duration HEARTBEAT_PERIOD = Duration.ofMinutes(1);
  private static final Duration SPACING_MAX = Duration.ofSeconds(30);

  private final ClusterStore store;
  private final AlertSource source;
  private final AlertSender sender;
  private final Executor threads;
  private final Supplier<AlertMessage.Builder> blank;
  private final InstantSource clock;
  private final InstantSource steadyClock;

  /// @param store has the channels
  /// @param threads gives each attempt to send a thread of its own
  /// @param blank makes an empty message with a new id
  public Notifier(
      ClusterStore store,
      AlertSource source,
      AlertSender sender,
      Executor threads,
      Supplier<AlertMessage.Builder> blank,
      InstantSource clock,
      InstantSource steadyClock) {
    super("notifier");
    this.store = store;
    this.source = source;
    this.sender = sender;
    this.threads = threads;
    this.blank = blank;
    this.clock = clock;
    this.steadyClock = steadyClock;
  }

  @Override
  protected void run() throws InterruptedException {
    var served = new HashMap<String, Served>();
    try {
      ClusterState seen;
      do {
        seen = store.state();
        round(served);
      } while (pause(PERIOD) && (!served.isEmpty() || awaitChange(store, seen)));
    } finally {
      served.values().forEach(each -> each.delivery.cancel());
    }
  }

  /// @param served the channels of the earlier rounds, by their ids
  void round(Map<String, Served> served) throws InterruptedException {
    var channels =
        ClusterCopy.is(store.state().cluster()) ? List.<AlertChannel>of() : source.channels();
    served.keySet().retainAll(channels.stream().map(AlertChannel::getId).toList());
    for (var channel : channels) {
      try {
        served.computeIfAbsent(channel.getId(), _ -> new Served(channel)).step(channel);
      } catch (StatusException e) {
        LOG.debug("channel {} waits for the next round: {}", channel.getId(), e.getMessage());
      } catch (RuntimeException bug) {
        // Nobody would hear of a notifier that has ended.
        LOG.error("channel {} waits for the next round", channel.getId(), bug);
      }
    }
  }

  /// What the notifier remembers of a channel between its rounds.
  final class Served {
    private final ChannelDelivery delivery = new ChannelDelivery(sender, threads);
    private final AlertPolicy policy;
    private final ImageReport images = new ImageReport(source);

    /// The least time between two messages.
    private final Duration spacing;

    private Instant quietUntil = Instant.MIN;

    private Served(AlertChannel channel) {
      var after = Times.duration(channel.getSpec().getAfter());
      policy = new AlertPolicy(after);
      spacing =
          isHeartbeat(channel) ? HEARTBEAT_PERIOD : Collections.min(List.of(after, SPACING_MAX));
    }

    private void step(AlertChannel channel) throws StatusException, InterruptedException {
      var now = steadyClock.instant();
      var status = channel.getStatus();
      var due = due(channel, now);
      var outcome = delivery.outcome(status, clock.instant());
      if (outcome != null) {
        if (!outcome.equals(status)) {
          source.store(channel, outcome);
        }
        delivery.finish(outcome.hasFailingSince(), now);
        if (outcome.hasFailingSince() && !status.hasFailingSince()) {
          LOG.warn("channel {} fails: {}", channel.getSpec().getName(), outcome.getError());
        }
      } else if (!delivery.isBusy()) {
        if (!now.isBefore(quietUntil) && !due.equals(status)) {
          source.store(channel, due);
          quietUntil = now.plus(spacing);
          status = due;
        }
        if (status.hasPending()) {
          delivery.send(channel.getSpec(), status.getPending(), now);
        }
      }
    }

    /// A heartbeat is a message without contents. Storing it proves that there is a quorum.
    private AlertChannelStatus due(AlertChannel channel, Instant now) {
      var status = channel.getStatus();
      if (isHeartbeat(channel)) {
        return now.isBefore(quietUntil)
            ? status
            : status.toBuilder().setPending(blank.get()).build();
      }
      var problems = source.problems();
      if (problems == null) {
        return status;
      }
      // By the time that a channel can be told of its own failure, the failure has ended.
      var own = Problems.id(ProblemType.PROBLEM_TYPE_CHANNEL_FAILING, channel.getSpec().getName());
      var others = problems.stream().filter(it -> !it.getId().equals(own)).toList();
      var next = policy.next(status, others, now, clock.instant(), blank);
      next = DeploymentAnnouncements.next(channel, next, source.stacks(), blank);
      return channel.getSpec().getOutdatedImages()
          ? images.next(next, now, clock.instant(), blank)
          : next;
    }
  }

  static boolean isHeartbeat(AlertChannel channel) {
    return channel.getSpec().getFormat() == AlertFormat.ALERT_FORMAT_HEARTBEAT;
  }
}
