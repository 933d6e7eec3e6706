package dev.skein.chaos.workload;

import dev.skein.chaos.check.LeaderTermsCheck.Leadership;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.history.OperationHistory;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import dev.skein.common.time.Wait;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/// Clients that create, change, read and remove objects through every manager in turn, as fast as
/// they get answers. Also runs one watcher per manager and samples the managers' own copies of the
/// state. Continues while managers fail and return, and records everything in a [OperationHistory].
///
/// Any thread may read its results.
public final class Workload implements AutoCloseable {
  private static final Duration LOOK = Duration.ofMillis(10);

  /// A digest covers the whole state: more samples would add load.
  private static final Duration SAMPLE_PAUSE = Duration.ofMillis(500);

  private static final Duration RECONNECT_PAUSE = Duration.ofMillis(100);
  private static final Duration DISCONNECT_WITHIN = Duration.ofSeconds(10);

  private final WorkloadSettings settings;
  private final List<ManagerEndpoint> managers;
  private final OperationHistory history;
  private final LongSupplier nanoTime;
  private final List<WatchRecorder> watchers = new ArrayList<>();
  private final ClientGroup clients;
  private final ClientGroup observers;
  private final WriteLedger<RecordedOperation> changes;

  private Workload(
      WorkloadSettings settings,
      List<ManagerEndpoint> managers,
      OperationHistory history,
      LongSupplier nanoTime) {
    this.settings = settings;
    this.managers = List.copyOf(managers);
    this.history = history;
    this.nanoTime = nanoTime;
    this.changes = new WriteLedger<>(nanoTime);
    // The longest operation reads and writes three times.
    this.clients = new ClientGroup(Duration.ofSeconds(8L * settings.answerSeconds()));
    this.observers = new ClientGroup(Duration.ofSeconds(4L * settings.answerSeconds()));
  }

  /// Starts the workload. No existing service's name may have the settings' prefix.
  ///
  /// @param managers at least one; they need not be up
  /// @param nanoTime monotonic clock in nanoseconds
  public static Workload start(
      WorkloadSettings settings,
      List<ManagerEndpoint> managers,
      OperationHistory history,
      LongSupplier nanoTime) {
    if (managers.isEmpty()) {
      throw new IllegalArgumentException("a workload needs a manager to ask");
    }
    var workload = new Workload(settings, managers, history, nanoTime);
    workload.begin();
    return workload;
  }

  private void begin() {
    var random = new SplittableRandom(settings.seed());
    var stamps = new AtomicLong();
    for (var i = 0; i < settings.clients(); i++) {
      var loop =
          new ClosedLoopClient(
              i,
              settings,
              managers,
              random.split(),
              stamps::incrementAndGet,
              nanoTime,
              this::ended);
      clients.start("workload-" + i, Duration.ZERO, () -> loop.run(clients));
    }
    for (var manager : managers) {
      var watcher =
          new WatchRecorder(manager, settings.prefix(), settings.answerSeconds(), history::add);
      watchers.add(watcher);
      observers.start("watcher-" + manager.name(), RECONNECT_PAUSE, watcher::watch);
    }
    observers.start("sampler", SAMPLE_PAUSE, this::sample);
  }

  /// Samples all managers' own copies of the state at the same moments. Some managers are then
  /// usually at the same index, which shows a difference near its cause, even if later changes hide
  /// it.
  private void sample() {
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      managers.stream()
          .map(manager -> CompletableFuture.runAsync(() -> sample(manager), threads))
          .toList()
          .forEach(CompletableFuture::join);
    }
  }

  private void sample(ManagerEndpoint manager) {
    try {
      history.add(new ManagerObserver(manager, settings.answerSeconds(), nanoTime).copy());
    } catch (IOException e) {
      // The manager may be down or hang.
    }
  }

  private void ended(RecordedOperation operation) {
    history.add(operation);
    if (operation.isAcknowledgedChange()) {
      changes.acknowledge(operation);
    }
  }

  /// Acknowledged operations so far, including reads.
  public long acknowledged() {
    return history.operations().stream()
        .filter(it -> it.outcome() == OperationOutcome.DONE)
        .count();
  }

  /// The acknowledged changes.
  public WriteLedger<RecordedOperation> changes() {
    return changes;
  }

  /// Waits for `count` more acknowledged changes.
  ///
  /// @return false on timeout
  public boolean awaitChanges(long count, Duration within) {
    var goal = changes.acknowledged() + count;
    return await(() -> changes.acknowledged() >= goal, within);
  }

  /// Waits until all watchers have received every change acknowledged so far.
  ///
  /// @return false on timeout
  public boolean awaitWatchers(Duration within) {
    var goal = lastChange();
    return await(() -> watchers.stream().allMatch(watcher -> watcher.position() >= goal), within);
  }

  /// The index of the latest acknowledged change.
  private long lastChange() {
    return changes.writes().stream().mapToLong(RecordedOperation::index).max().orElse(0);
  }

  /// Checks the run; see [WorkloadChecks].
  ///
  /// @param reigns from the daemons' logs
  /// @param within time limit for reading from all managers
  public List<Verdict> check(List<Leadership> reigns, Duration within) {
    return new WorkloadChecks(managers, settings, nanoTime)
        .of(history, lastChange(), reigns, within);
  }

  private boolean await(BooleanSupplier condition, Duration within) {
    return Wait.upTo(within)
        .every(LOOK)
        .on(nanoTime)
        .until(() -> {
          if (condition.getAsBoolean()) {
            return true;
          }
          clients.requireNoFailure();
          observers.requireNoFailure();
          return false;
        });
  }

  /// Stops the clients but not the watchers. Blocks until every client has ended.
  public void stopClients() {
    clients.close();
    observers.requireNoFailure();
  }

  /// Stops everything. An interruption only ends the wait.
  @Override
  public void close() {
    try (clients;
        observers) {
      observers.stop();
      Wait.upTo(DISCONNECT_WITHIN)
          .every(LOOK)
          .until(() -> {
            // Again each time: a watcher may have been about to connect.
            watchers.forEach(WatchRecorder::disconnect);
            return observers.hasEnded();
          });
    }
  }
}
