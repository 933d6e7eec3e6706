package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Plays a day's events: begins its fault, does its chore, and ends the fault.
final class DayScript {

  /// A lasting fault is held at least this long, so that the cluster reacts and tells its channel.
  private static final Duration HOLD_MIN = Duration.ofSeconds(12);

  /// A lasting fault that still hurts is held this much longer than its budget.
  private static final Duration BEYOND_BUDGET = Duration.ofSeconds(4);

  private final MonthCluster cluster;
  private final MonthClients clients;
  private final Budgets budgets;
  private final Duration choreLimit;
  private final MonthFaults faults;
  private final MonthChores chores;

  DayScript(
      MonthCluster cluster, MonthClients clients, Budgets budgets, Duration choreLimit, long seed) {
    this.cluster = cluster;
    this.clients = clients;
    this.budgets = budgets;
    this.choreLimit = choreLimit;
    faults = new MonthFaults(cluster, clients, seed);
    chores = new MonthChores(cluster, clients, faults);
  }

  /// Returns when the fault and the chore have ended.
  ///
  /// @return why the chore failed, if it did
  Optional<String> play(Day day, Victim victim, Placement before) throws IOException {
    var last = day.events().getLast();
    IoRunnable work =
        last.kind().isChore() ? () -> chores.perform(day.number(), last, victim, before) : () -> {};
    var kind = day.first().kind();
    if (kind.isChore()) {
      return new Chore(work).awaitEnd();
    }
    var surplus = kind == EventKind.POWER_CUT ? before.surplusWorker() : Optional.<String>empty();
    if (surplus.isEmpty()) {
      return playFault(day, victim, work);
    }
    // Two cores need most of the budget just to boot five nodes at once, so the sixth boots last.
    var off = faults.inject(EventKind.NODE_DEATH, new Victim(surplus.get(), Map.of()));
    try {
      var failure = playFault(day, victim, work);
      var begin = System.nanoTime();
      cluster.await(longestBudget(day), () -> clients.trouble(begin).isEmpty());
      return failure;
    } finally {
      off.end();
    }
  }

  private Duration longestBudget(Day day) {
    return Duration.ofSeconds(Collections.max(budgets.of(day).seconds().values()));
  }

  private Optional<String> playFault(Day day, Victim victim, IoRunnable work) throws IOException {
    var injection = faults.inject(day.first().kind(), victim);
    var chore = new Chore(work);
    try {
      hold(day, chore);
    } finally {
      injection.end();
    }
    return chore.awaitEnd();
  }

  private void hold(Day day, Chore chore) {
    switch (day.first().kind()) {
      case TASK_CRASH, DAEMON_CRASH, POWER_CUT -> {}
      case STALL, SHORT_CUT -> cluster.hold(Duration.ofSeconds(EventKind.HICCUP_SECONDS));
      default -> {
        var begin = System.nanoTime();
        var budget = longestBudget(day);
        cluster.hold(HOLD_MIN);
        cluster.await(
            budget.plus(BEYOND_BUDGET).minus(HOLD_MIN), () -> clients.trouble(begin).isEmpty());
        chore.awaitLimit();
      }
    }
  }

  /// A chore on a thread of its own, so that a fault can end while the chore waits.
  private final class Chore {
    private final long beginNanos = System.nanoTime();
    private final CompletableFuture<Optional<String>> failure = new CompletableFuture<>();
    private volatile boolean wasInTime;

    Chore(IoRunnable work) {
      Thread.ofPlatform().daemon().name("chore").start(() -> run(work));
    }

    private void run(IoRunnable work) {
      Optional<String> result = Optional.empty();
      try {
        work.run();
      } catch (IOException | RuntimeException e) {
        result = Optional.of(String.valueOf(e.getMessage()));
      }
      wasInTime = System.nanoTime() - beginNanos < choreLimit.toNanos();
      failure.complete(result);
    }

    void awaitLimit() {
      cluster.await(choreLimit.minusNanos(System.nanoTime() - beginNanos), failure::isDone);
    }

    Optional<String> awaitEnd() {
      var late = "the chore has not ended within %d s".formatted(choreLimit.toSeconds());
      if (!cluster.await(MonthCluster.SOON.plus(choreLimit), failure::isDone)) {
        return Optional.of(late);
      }
      return failure.join().or(() -> wasInTime ? Optional.empty() : Optional.of(late));
    }
  }
}
