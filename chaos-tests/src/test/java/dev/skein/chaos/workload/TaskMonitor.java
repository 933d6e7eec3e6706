package dev.skein.chaos.workload;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.ConvergenceCheck;
import dev.skein.chaos.check.UniqueEndpointsCheck;
import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.check.Verdict;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Polls services and their tasks during a run, through every manager in turn, together with the
/// processes on this machine. Continues while managers fail and return.
///
/// Any thread may read the results.
public final class TaskMonitor implements AutoCloseable {
  private static final long LOOK_NANOS = Duration.ofMillis(200).toNanos();
  private static final Duration STOP = Duration.ofSeconds(60);

  private final List<ManagerObserver> observers;
  private final Predicate<String> included;
  private final LongSupplier nanoTime;
  private final UniqueSlotsCheck slots;
  private final UniqueEndpointsCheck endpoints = new UniqueEndpointsCheck();
  private final Thread thread;
  private @Nullable ClusterSnapshot latest;
  private volatile boolean stopped;
  private volatile boolean overlapsAllowed;

  private TaskMonitor(
      List<ManagerObserver> observers,
      Predicate<String> included,
      Duration overlapMax,
      LongSupplier nanoTime) {
    this.observers = observers;
    this.included = included;
    this.nanoTime = nanoTime;
    this.slots = new UniqueSlotsCheck(overlapMax);
    this.thread = Thread.ofPlatform().daemon().name("monitor").unstarted(this::run);
  }

  /// Starts to poll.
  ///
  /// @param included selects services by name
  /// @param overlapMax as for [UniqueSlotsCheck]
  /// @param answerSeconds time limit for an answer
  /// @param nanoTime monotonic clock in nanoseconds
  public static TaskMonitor start(
      List<ManagerEndpoint> managers,
      Predicate<String> included,
      Duration overlapMax,
      int answerSeconds,
      LongSupplier nanoTime) {
    var observers =
        managers.stream()
            .map(manager -> new ManagerObserver(manager, answerSeconds, nanoTime))
            .toList();
    var monitor = new TaskMonitor(observers, included, overlapMax, nanoTime);
    monitor.thread.start();
    return monitor;
  }

  private void run() {
    for (var turn = 0; !stopped; turn = (turn + 1) % observers.size()) {
      try {
        var running = RunningTasks.ids();
        var snapshot = observers.get(turn).snapshot(included);
        synchronized (this) {
          // Tasks that ran both before and after the snapshot also ran during it.
          running.retainAll(RunningTasks.ids());
          slots.observe(snapshot, overlapsAllowed ? Set.of() : running);
          endpoints.observe(snapshot);
          latest = snapshot;
        }
      } catch (IOException e) {
        // Try the next manager.
      }
      LockSupport.parkNanos(LOOK_NANOS);
    }
  }

  /// Sets whether a slot's old task may run on without a limit, as on a node that stays cut off.
  public void allowOverlaps(boolean allowed) {
    overlapsAllowed = allowed;
  }

  /// The verdicts on slots and endpoints so far.
  public synchronized List<Verdict> verdicts() {
    return List.of(slots.verdict(), endpoints.verdict());
  }

  private synchronized Verdict convergence(long sinceNanos) {
    return latest == null || latest.nanos() - sinceNanos < 0
        ? new Verdict.Undecided(ConvergenceCheck.CHECK, "no manager has told what there is")
        : ConvergenceCheck.check(latest);
  }

  /// Waits until the running tasks match the desired ones, in a snapshot taken after this call.
  ///
  /// @return the last verdict: held, or what is still wrong at the time limit
  public Verdict awaitConvergence(Duration within) {
    var since = nanoTime.getAsLong();
    while (true) {
      var verdict = convergence(since);
      if (verdict instanceof Verdict.Held || nanoTime.getAsLong() - since > within.toNanos()) {
        return verdict;
      }
      LockSupport.parkNanos(LOOK_NANOS / 4);
    }
  }

  /// Stops after the current poll.
  @Override
  public void close() {
    stopped = true;
    try {
      if (!thread.join(STOP)) {
        throw new IllegalStateException("the monitor hangs in a call");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
