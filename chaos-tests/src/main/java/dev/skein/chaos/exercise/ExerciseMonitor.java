package dev.skein.chaos.exercise;

import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.exercise.ExerciseAttempt.Begun;
import dev.skein.chaos.exercise.ExerciseAttempt.Seen;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.MeshProbe;
import dev.skein.chaos.workload.ClientGroup;
import dev.skein.cli.framework.Interrupts;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// An exercise's background process. It plays the customers, makes the trouble after a hidden
/// delay, notices the repair, and undoes the remaining faults. It ends when the exercise is
/// submitted, after an hour, or when the cluster is gone.
public final class ExerciseMonitor {

  /// Time limit of an exercise.
  public static final Duration LIMIT = Duration.ofMinutes(60);

  private static final Duration PREDICTION_WAIT = Duration.ofSeconds(90);
  private static final Duration CALL_PAUSE = Duration.ofMillis(100);
  private static final long TICK_NANOS = Duration.ofMillis(500).toNanos();
  private static final Duration STRIKE_END = Duration.ofSeconds(90);

  private final Lab lab;
  private final ExerciseAttempt attempt;
  private final Begun begun;
  private final Exercise exercise;
  private final Interrupts interrupts;
  private final LongSupplier nanoTime;
  private final InstantSource wall;
  private final WriteProbe orders;
  private final WriteLedger<?> ledger;
  private final ExerciseContext scene;
  private Seen seen = Seen.NOTHING;
  private volatile String failure = "";
  private long strikeNanos;
  private long attemptsBefore;
  private long acknowledgedBefore;

  /// Creates the object that the customers write.
  public ExerciseMonitor(
      Lab lab,
      ExerciseAttempt attempt,
      Begun begun,
      Exercise exercise,
      Interrupts interrupts,
      LongSupplier nanoTime,
      InstantSource wall)
      throws IOException {
    this.lab = lab;
    this.attempt = attempt;
    this.begun = begun;
    this.exercise = exercise;
    this.interrupts = interrupts;
    this.nanoTime = nanoTime;
    this.wall = wall;
    this.orders = WriteProbe.create(lab, nanoTime);
    this.ledger = orders.counter().ledger();
    this.scene = new ExerciseContext(lab, begun.seed(), begun.victim(), ledger::acknowledged);
  }

  /// Runs the exercise, and returns when it is over.
  public void run() throws IOException, InterruptedException {
    var begin = nanoTime.getAsLong();
    var clients = new ClientGroup(STRIKE_END);
    orders.start(clients, scene.ordering());
    new ExerciseDatabase(lab).startWrites(clients);
    // Without steps, the participant may reach the goal before the trouble would begin.
    var troubled = exercise.plot().steps().isEmpty() && !unmet().isEmpty();
    @Nullable Thread strike = null;
    try (var mesh = MeshProbe.start(lab, ExerciseContext.PORT, CALL_PAUSE, nanoTime)) {
      var strikeAt = -1L;
      while (!isOver(begin)) {
        if (strike == null && strikeAt < 0 && mayStrike(begin)) {
          strikeAt = nanoTime.getAsLong() + hiddenDelay().toNanos();
        }
        if (strike == null && strikeAt >= 0 && nanoTime.getAsLong() - strikeAt >= 0) {
          strike = strike(troubled);
        }
        if (switchesOff()) {
          watchMachines(mesh.since(begin));
        }
        if (strike != null) {
          look(mesh);
        }
        if (interrupts.await(TICK_NANOS)) {
          break;
        }
      }
      clients.stop();
      if (strike != null) {
        // Add losses found since the last look, but don't judge anything else again.
        attempt.seen(seen.of(orders.counter()));
      }
    } finally {
      clients.stop();
      scene.end();
      if (strike != null) {
        strike.join(STRIKE_END);
      }
      scene.undo();
      if (switchesOff()) {
        PowerOff.undo(lab);
      }
    }
  }

  private boolean switchesOff() {
    return exercise.goals().nodes() > 0;
  }

  /// Ignores requests to the affected host, and to the workers if they are to be switched off.
  private boolean counts(MeshProbe.Call call) {
    return !call.node().equals(scene.victim())
        && (!switchesOff() || lab.node(call.node()).isManager());
  }

  private void watchMachines(List<MeshProbe.Call> requests) throws IOException {
    try {
      for (var mistake : PowerOff.tooEarly(lab)) {
        attempt.mistake(mistake);
      }
    } catch (IOException e) {
      // The tasks keep their state until the next look.
    }
    if (requests.stream().anyMatch(call -> !call.answered() && counts(call))) {
      attempt.mistake("a request to shop has failed");
    }
  }

  private boolean isOver(long begin) {
    return attempt.isOver()
        || !failure.isEmpty()
        || nanoTime.getAsLong() - begin > LIMIT.toNanos()
        || lab.nodes().stream().noneMatch(node -> Files.exists(node.beside("address")));
  }

  /// Returns true once there is a prediction, or it is too late for a prediction.
  private boolean mayStrike(long begin) throws IOException {
    return !Double.isNaN(attempt.prediction())
        || nanoTime.getAsLong() - begin > PREDICTION_WAIT.toNanos();
  }

  private Duration hiddenDelay() {
    return Duration.ofMillis(new SplittableRandom(begun.seed()).nextLong(3_000, 12_000));
  }

  private Thread strike(boolean troubled) throws IOException {
    strikeNanos = nanoTime.getAsLong();
    attemptsBefore = orders.attempts();
    acknowledgedBefore = ledger.acknowledged();
    seen =
        new Seen(
            wall.instant().toEpochMilli(), begun.victim(), troubled, 0, 0, 0, 0, 0, 0, 0, -1, "");
    attempt.seen(seen);
    return Thread.ofPlatform()
        .name("trouble")
        .start(() -> {
          try {
            exercise.plot().strike(scene);
          } catch (IOException e) {
            failure = String.valueOf(e.getMessage());
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        });
  }

  private void look(MeshProbe mesh) throws IOException {
    var unmet = unmet();
    var troubled = seen.troubled() || !unmet.isEmpty();
    var solved =
        !troubled || !unmet.isEmpty()
            ? 0
            : seen.solvedMillis() > 0 ? seen.solvedMillis() : wall.millis();
    var requests = mesh.since(strikeNanos).stream().filter(this::counts).toList();
    var failedRequests = requests.stream().filter(call -> !call.answered()).count();
    var writes = orders.attempts() - attemptsBefore;
    // The write under way has not failed.
    var failedWrites = Math.max(0, writes - 1 - (ledger.acknowledged() - acknowledgedBefore));
    seen =
        new Seen(
            seen.struckMillis(),
            scene.victim(),
            troubled,
            solved,
            orders.counter().highest(),
            ledger.lost(),
            writes + requests.size(),
            failedWrites + failedRequests,
            failedRequests,
            Math.max(seen.gapMillis(), ledger.takeLongestGap().toMillis()),
            replicas(),
            failure);
    attempt.seen(seen);
  }

  private List<String> unmet() {
    try {
      return exercise.goals().unmet(scene);
    } catch (IOException | RuntimeException e) {
      return List.of("the cluster does not answer: " + e.getMessage());
    }
  }

  private int replicas() {
    try {
      return exercise.prediction() == Exercise.Prediction.REPLICAS
          ? scene.shopTasks(scene.victim()).size()
          : -1;
    } catch (IOException e) {
      return seen.replicas();
    }
  }
}
