package dev.skein.chaos.drill;

import dev.skein.chaos.workload.ManagerEndpoint;
import dev.skein.cli.client.EngineClient;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.ProblemType;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// Finds out which problems a fault has caused, and which channels were told of them. Not
/// thread-safe.
///
/// The API shows only when a receiver has last taken a message, which may be the recovery from an
/// earlier fault. The leader adds to such a message every problem that has lasted for half of the
/// channel's delay, and sends no second one. So a message counts if a new problem was that old, and
/// then lasts for the whole delay.
final class AlertWatch {

  private static final int ANSWER_SECONDS = 2;
  private static final Duration AFTER_DEFAULT = Duration.ofSeconds(30);

  /// How much later than the leader this watch may see a problem.
  private static final Duration LAG = Duration.ofSeconds(5);

  private final Set<String> earlier = new HashSet<>();
  private final Map<String, Sighting> sightings = new HashMap<>();
  private final Map<String, AlertChannel> channels = new HashMap<>();
  private final Set<String> messaged = new HashSet<>();
  private final Set<String> listed = new TreeSet<>();
  private final Set<String> told = new TreeSet<>();
  private boolean failedOver;
  private boolean hasLooked;

  /// @param since when a new problem began, by the leader's clock
  private record Sighting(Instant since, long firstNanos, long lastNanos) {
    boolean wasTold(Instant sentAt, Duration after) {
      var age = since.until(sentAt);
      var lasted = Duration.ofNanos(lastNanos - firstNanos);
      return age.compareTo(after) >= 0
          ? lasted.plus(LAG).compareTo(after) >= 0
          : age.compareTo(after.dividedBy(2)) >= 0 && lasted.compareTo(after) >= 0;
    }
  }

  /// Asks the first of the managers that answers. The first look must precede the fault.
  void look(List<ManagerEndpoint> managers, long nanos) {
    try {
      ManagerEndpoint.askInTurn(managers, ANSWER_SECONDS, client -> look(client, nanos));
    } catch (IOException e) {
      // There is no leader now, and the next look sees what lasts.
    }
  }

  private AlertWatch look(EngineClient client, long nanos) throws IOException {
    var problems = client.get("/skein/v1/problems", ProblemList.getDefaultInstance());
    observe(
        problems.getProblemsList(),
        client.list("/skein/v1/alerts/channels", AlertChannel.getDefaultInstance()),
        nanos);
    return this;
  }

  void observe(List<Problem> problems, List<AlertChannel> now, long nanos) {
    for (var problem : problems) {
      // A problem that has ended and returns has the same id.
      var key = problem.getId() + " " + problem.getSince().getSeconds();
      if (!hasLooked) {
        earlier.add(key);
      } else if (!earlier.contains(key)) {
        listed.add(problem.getId().split("/", 2)[0]);
        failedOver |= problem.getType() == ProblemType.PROBLEM_TYPE_FAILED_OVER;
        sightings.merge(
            key,
            new Sighting(Times.instant(problem.getSince()), nanos, nanos),
            (first, _) -> new Sighting(first.since, first.firstNanos, nanos));
      }
    }
    hasLooked = true;
    for (var channel : now) {
      var before = channels.put(channel.getId(), channel);
      var hasNewMessage =
          before != null
              && channel.getSpec().getFormat() != AlertFormat.ALERT_FORMAT_HEARTBEAT
              && !before.getStatus().getLastSentAt().equals(channel.getStatus().getLastSentAt());
      if (hasNewMessage) {
        messaged.add(channel.getId());
      }
      if ((hasNewMessage && failedOver) || (messaged.contains(channel.getId()) && isDue(channel))) {
        told.add(channel.getSpec().getName());
      }
    }
  }

  private boolean isDue(AlertChannel channel) {
    var spec = channel.getSpec();
    var after = spec.hasAfter() ? Duration.ofSeconds(spec.getAfter().getSeconds()) : AFTER_DEFAULT;
    var sentAt = Times.instant(channel.getStatus().getLastSentAt());
    return sightings.values().stream().anyMatch(it -> it.wasTold(sentAt, after));
  }

  /// The types of the new problems.
  List<String> listed() {
    return List.copyOf(listed);
  }

  /// The names of the channels that were told of them.
  List<String> told() {
    return List.copyOf(told);
  }
}
