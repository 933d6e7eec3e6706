package dev.skein.chaos.month;

import dev.skein.chaos.lab.AlertReceiver;
import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthRecord.Notice;
import dev.skein.chaos.month.MonthRecord.Usage;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Problem;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/// Lets a cluster live through one day after another, and records what is seen from outside. Each
/// day begins where the previous one has ended, so no moment goes unjudged.
final class MonthRun implements AutoCloseable {

  /// How long the cluster gets for a chore, for its recovery, and for regaining its redundancy.
  record Patience(Duration chore, Duration recovery, Duration redundancy) {
    static final Patience USUAL =
        new Patience(Duration.ofSeconds(45), Duration.ofSeconds(75), Duration.ofMinutes(2));
  }

  /// What happens on a day.
  @FunctionalInterface
  interface Happening {
    /// Returns why the day's chore failed, if it did.
    Optional<String> play() throws IOException;
  }

  private final MonthCluster cluster;
  private final KnownFailures known;
  private final Patience patience;
  // The channel goes with the lab.
  private final AlertReceiver receiver;
  private final MonthClients clients;
  private final DayScript script;
  private final long epochMs = System.currentTimeMillis();
  private final long epochNanos = System.nanoTime();
  private final List<DayRecord> days = new ArrayList<>();
  private final List<Usage> usages = new ArrayList<>();
  private final CrashLoops crashLoops = new CrashLoops();
  private final long beginNanos;
  private long midnightNanos;

  /// Starts the clients of a cluster that is set up.
  MonthRun(MonthCluster cluster, Budgets budgets, KnownFailures known, Patience patience, long seed)
      throws IOException {
    this.cluster = cluster;
    this.known = known;
    this.patience = patience;
    receiver =
        AlertReceiver.ofProblems(cluster.lab(), Duration.ofSeconds(MonthAlertChecks.AFTER_SECONDS));
    clients = new MonthClients(cluster.lab());
    script = new DayScript(cluster, clients, budgets, patience.chore(), seed);
    if (!cluster.await(MonthCluster.SOON, () -> clients.trouble(epochNanos).isEmpty())) {
      clients.close();
      throw new IOException("the stack does not answer: " + clients.trouble(epochNanos));
    }
    // The first sync, the first backup and the first requests together saturate two cores.
    if (!cluster.await(MonthCluster.SOON, this::hasNewBackup)) {
      clients.close();
      throw new IOException("the database has had no backup since its clients started");
    }
    usages.addAll(cluster.usages(0));
    beginNanos = System.nanoTime();
    midnightNanos = beginNanos;
  }

  private boolean hasNewBackup() throws IOException {
    return Times.instant(Placement.volume(cluster.lab()).getLastBackup()).toEpochMilli() > epochMs;
  }

  /// Plays a day of a plan.
  DayRecord live(Day day) throws IOException {
    var before = settledPlacement();
    var leader = cluster.lab().leader(MonthCluster.SOON).name();
    var victim = Victim.of(day.first(), before, leader);
    crashLoops.begin(day, victim, before, millis(System.nanoTime()));
    cluster.lab().note("%s leads; %s".formatted(leader, before));
    return live(day, victim, before.owner(), () -> script.play(day, victim, before));
  }

  /// Lets something happen, waits for the recovery, and records the day.
  ///
  /// @param owner the node with the database's volume
  DayRecord live(Day day, Victim victim, String owner, Happening happening) throws IOException {
    cluster.lab().note("day %d: %s %s".formatted(day.number(), day, victim.node()));
    var troubles = new EnumMap<Check, String>(Check.class);
    happening.play().ifPresent(why -> troubles.put(Check.CHORE, why));
    new Recovery(cluster, clients, patience.recovery())
        .await()
        .ifPresent(what -> troubles.put(Check.PERSON, what));
    var troubleEndNanos = System.nanoTime();
    var lacking = awaitRedundancy(day);
    var lost = new ArrayList<Long>();
    cluster.require(
        "the database lists its rows",
        () -> {
          lost.addAll(clients.ledger().takeLost());
          return true;
        });
    usages.addAll(cluster.usages(day.number()));
    var from = midnightNanos;
    midnightNanos = System.nanoTime();
    var record =
        new DayRecord(
            day,
            victim.node(),
            victim.node().equals(owner),
            millis(from),
            millis(troubleEndNanos),
            millis(midnightNanos),
            clients.costs(from, midnightNanos),
            lost.size(),
            clients.strangers(from, midnightNanos),
            troubles,
            lacking);
    days.add(record);
    return record;
  }

  /// A placement in which every service runs, so that each subject has a node.
  private Placement settledPlacement() throws IOException {
    var latest = new AtomicReference<Placement>();
    cluster.require(
        "all services have their replicas",
        () -> {
          latest.set(cluster.placement());
          return latest.get().unconverged().isEmpty();
        });
    return latest.get();
  }

  /// Does not wait for what an earlier day has lost, nor for a known failure: a month would take an
  /// hour.
  private Map<Check, String> awaitRedundancy(Day day) throws IOException {
    Set<Check> inherited = days.isEmpty() ? Set.of() : days.getLast().risks();
    Predicate<Check> isExcused =
        lack -> inherited.contains(lack) || known.has(day.first().kind(), lack);
    var latest = new AtomicReference<Placement>();
    var isRegained =
        cluster.await(
            patience.redundancy(),
            () -> {
              latest.set(cluster.placement());
              return latest.get().unconverged().isEmpty()
                  && latest.get().lacking(crashLoops.nodes()).keySet().stream().allMatch(isExcused);
            });
    // A second look could differ, and would fail the day before its time is up.
    return (isRegained ? latest.get() : settledPlacement()).lacking(crashLoops.nodes());
  }

  /// The month so far.
  ///
  /// @param backupsMs the times of the backups, which take a second to read
  MonthRecord record(List<Long> backupsMs) throws IOException {
    var notices = new ArrayList<Notice>();
    for (var arrival : receiver.arrivals()) {
      var message = arrival.message();
      message.getRecoveredList().forEach(it -> notices.add(notice(arrival.nanos(), it, true)));
      message.getProblemsList().forEach(it -> notices.add(notice(arrival.nanos(), it, false)));
    }
    return new MonthRecord(
        millis(beginNanos),
        millis(midnightNanos),
        List.copyOf(days),
        notices,
        List.copyOf(usages),
        cluster.stack().jobRunsMs(),
        backupsMs);
  }

  /// The number of rows that the database has acknowledged.
  long acknowledged() {
    return clients.ledger().acknowledged();
  }

  private Notice notice(long arrivedNanos, Problem problem, boolean isRecovery) {
    var since = Times.instant(problem.getSince()).toEpochMilli();
    return new Notice(
        millis(arrivedNanos),
        problem.getId(),
        problem.getService(),
        since,
        isRecovery,
        problem.getCause());
  }

  private long millis(long nanos) {
    return epochMs + (nanos - epochNanos) / 1_000_000;
  }

  @Override
  public void close() {
    clients.close();
  }
}
