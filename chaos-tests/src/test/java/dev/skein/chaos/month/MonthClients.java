package dev.skein.chaos.month;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.month.DayRecord.Cost;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.LoadGenerator;
import dev.skein.chaos.probe.Reply;
import dev.skein.chaos.probe.RequestResult;
import dev.skein.chaos.probe.RequestStream;
import dev.skein.chaos.probe.UrlProbe;
import java.io.IOException;
import java.time.Duration;
import java.util.Base64;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The outside world of a month: visitors of both sites, writers of rows, and strangers without a
/// password. Times are those of the monotonic clock. Thread-safe.
final class MonthClients implements AutoCloseable {
  private static final long SECOND_NANOS = Duration.ofSeconds(1).toNanos();

  /// For how long all visitors must have had answers, for a recovery to count.
  private static final long STEADY_NANOS = 2 * SECOND_NANOS;

  private final LoadGenerator readers;
  private final LoadGenerator writers;
  // Strangers avoid no node: a guard is most likely to be missing while a node starts.
  private final LoadGenerator strangers;
  private final Map<Check, RequestStream> streams = new EnumMap<>(Check.class);
  private final RequestStream intrusions;
  private final LedgerClient ledger;

  MonthClients(Lab lab) throws IOException {
    readers = new LoadGenerator(lab, LoadGenerator.RATE_DEFAULT, System::nanoTime);
    writers = new LoadGenerator(lab, MonthChecks.ROWS_PER_SECOND, System::nanoTime);
    strangers = new LoadGenerator(lab, LoadGenerator.RATE_DEFAULT, System::nanoTime);
    avoid(MonthCluster.SPARE);
    var write = url(Check.DATABASE, "/write/" + AppProbe.NUMBER).expecting(200, "");
    var list = url(Check.DATABASE, "/list").expecting(200, "");
    ledger = new LedgerClient(writers, new LedgerClient.Requests(write, list));
    streams.put(Check.DATABASE, ledger.writes());
    var guarded = url(Check.WEB, "/").expecting(200, "guarded");
    var login = "Basic " + Base64.getEncoder().encodeToString(MonthStack.LOGIN.getBytes(UTF_8));
    streams.put(Check.WEB, readers.add(guarded.withHeader("Authorization", login)));
    streams.put(Check.SLOW, readers.add(url(Check.SLOW, "/").expecting(200, "started")));
    intrusions = strangers.add(guarded);
  }

  private static UrlProbe url(Check service, String path) {
    return UrlProbe.of("http://" + MonthStack.host(service) + path);
  }

  /// Sends nobody through a node, as a load balancer would. Each call needs one [#readmit].
  void avoid(String node) {
    List.of(readers, writers).forEach(visitors -> visitors.avoid(node));
  }

  /// Uses a node again once it answers.
  void readmit(String node) {
    List.of(readers, writers).forEach(visitors -> visitors.readmit(node));
  }

  /// What keeps the services from having answered steadily after a time; empty if nothing does.
  String trouble(long afterNanos) {
    var since = System.nanoTime() - STEADY_NANOS;
    if (since < afterNanos) {
      return "it is too early to tell";
    }
    if (readers.awaitsNode() || writers.awaitsNode()) {
      return "a node that has returned does not answer";
    }
    return Stream.of(readers.trouble(since), writers.trouble(since))
        .filter(trouble -> !trouble.isEmpty())
        .findFirst()
        .orElse("");
  }

  /// The services whose visitors fail now.
  List<Check> failing() {
    var since = System.nanoTime() - STEADY_NANOS;
    return streams.entrySet().stream()
        .filter(stream -> !stream.getValue().trouble(since).isEmpty())
        .map(Map.Entry::getKey)
        .toList();
  }

  /// What each service's visitors saw in a period.
  Map<Check, Cost> costs(long fromNanos, long untilNanos) {
    var costs = new EnumMap<Check, Cost>(Check.class);
    streams.forEach((service, stream) -> {
      var outage = stream.between(fromNanos, untilNanos);
      var errors = secondsWithErrors(stream.since(fromNanos), fromNanos, untilNanos);
      costs.put(service, new Cost(outage.total().toMillis() / 1e3, errors, outage.failed()));
    });
    return costs;
  }

  /// An outage needs all visitors to fail. This also counts a fault that only some of them meet.
  static long secondsWithErrors(List<RequestResult> visits, long fromNanos, long untilNanos) {
    return visits.stream()
        .filter(visit -> visit.beginNanos() >= fromNanos && visit.beginNanos() < untilNanos)
        .filter(visit -> visit.failed() || visit.endNanos() - visit.beginNanos() > SECOND_NANOS)
        .map(visit -> (visit.beginNanos() - fromNanos) / SECOND_NANOS)
        .distinct()
        .count();
  }

  /// The number of strangers who got the guarded page in a period.
  long strangers(long fromNanos, long untilNanos) {
    return intrusions.since(fromNanos).stream()
        .filter(visit -> visit.endNanos() < untilNanos && visit.kind() == Reply.Kind.GOOD)
        .count();
  }

  LedgerClient ledger() {
    return ledger;
  }

  @Override
  public void close() {
    List.of(readers, writers, strangers).forEach(LoadGenerator::close);
  }
}
