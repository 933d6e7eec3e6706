package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.exercise.Exercise;
import dev.skein.chaos.exercise.ExerciseAttempt;
import dev.skein.chaos.exercise.ExerciseContext;
import dev.skein.chaos.exercise.ExerciseReader;
import dev.skein.chaos.lab.AlertReceiver;
import dev.skein.chaos.lab.AlertReceiver.Arrival;
import dev.skein.chaos.lab.TestLab;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Problem;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.Script;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Plays each built-in exercise on a cluster of its own, and checks that a real receiver gets the
/// problem that the exercise states, and its recovery. `SKEIN_CASES` selects exercises. Needs root.
@NeedsRoot
@ReleaseOnly(cheaper = "NotifierTest", gateRows = "crash a worker")
class ExerciseAlertsStoryTest {
  private static final Duration WITHIN = Duration.ofMinutes(2);
  private static final Duration AFTER = Duration.ofSeconds(15);
  private static final Duration SILENCE = Duration.ofSeconds(65);
  private static final String SUBMIT = "chaos exercise submit";

  private TestLab lab;

  static Stream<String> exercises() {
    var cases = System.getenv().getOrDefault("SKEIN_CASES", ".*");
    return ExerciseReader.NAMES.stream().filter(name -> name.matches(cases));
  }

  @AfterEach
  void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  private Outcome skein(String words) throws IOException, InterruptedException {
    var environment = Map.of("SKEIN_DEV_ROOT", lab.root().toString());
    return Script.run(Launcher.script(), environment, words.split(" "));
  }

  @ParameterizedTest
  @MethodSource("exercises")
  void aReceiverGetsTheStatedProblemAndItsRecovery(String name) throws Exception {
    var exercise = ExerciseReader.all().get(ExerciseReader.NAMES.indexOf(name));
    var plan = TestLab.Plan.of(3, 2);
    lab =
        TestLab.create(
            Launcher.script(), exercise.plot().database() ? plan.withContainers() : plan);
    var isSilence = exercise.raises().equals(Exercise.SILENCE);
    try (var receiver =
        isSilence ? AlertReceiver.ofHeartbeats(lab) : AlertReceiver.ofProblems(lab, AFTER)) {
      skein("chaos exercise start " + name + " --seed 1").ok();
      skein(SUBMIT + " --predict 1").ok();
      var attempt = new ExerciseAttempt(lab.directory());
      Await.until(
          "the trouble begins",
          WITHIN,
          () -> assertThat(attempt.seen().struckMillis()).isPositive());
      var victim = attempt.seen().victim();
      if (isSilence) {
        restoreAfterTheSilence(receiver);
      } else if (exercise.raises().isEmpty()) {
        solve(name, victim);
        assertThat(receiver.arrivals()).isEmpty();
      } else {
        var began = System.nanoTime();
        var id = awaitId(receiver, AlertMessage::getProblemsList, exercise.raises() + "/");
        System.out.printf(
            "%s: %s after %d s%n", name, id, (System.nanoTime() - began) / 1_000_000_000);
        repair(name, victim);
        awaitId(receiver, AlertMessage::getRecoveredList, id);
      }
    } finally {
      skein("chaos stop --all");
    }
  }

  private static String awaitId(
      AlertReceiver receiver, Function<AlertMessage, List<Problem>> part, String start)
      throws Exception {
    Await.until(
        "the receiver has " + start,
        WITHIN,
        () -> assertThat(ids(receiver, part)).anyMatch(id -> id.startsWith(start)));
    return ids(receiver, part).filter(id -> id.startsWith(start)).findFirst().orElseThrow();
  }

  private static Stream<String> ids(
      AlertReceiver receiver, Function<AlertMessage, List<Problem>> part) {
    return receiver.arrivals().stream()
        .flatMap(arrival -> part.apply(arrival.message()).stream())
        .map(Problem::getId);
  }

  /// Giving up undoes the faults, but brings no destroyed manager back.
  private void repair(String name, String victim) throws Exception {
    if (name.equals("lost-quorum")) {
      var node = lab.node(victim);
      skein(
              "--host unix://%s swarm init --force-new-cluster --listen-addr %s"
                  .formatted(node.socket(), node.address()))
          .ok();
    } else {
      assertThat(skein(SUBMIT + " --give-up").failed().text())
          .contains("A channel is told of this");
    }
  }

  /// Does the planned work of an exercise without a fault.
  private void solve(String name, String victim) throws Exception {
    if (name.equals("scale-under-load")) {
      skein("service scale shop=8").ok();
      skein("node update --availability drain " + victim).ok();
    } else {
      var plan = "swarm consolidate --by usage --min-history 1m";
      Await.until(
          "the plan empties both workers",
          WITHIN.multipliedBy(2),
          () ->
              assertThat(skein(plan).ok().text()).containsPattern("w1 .*emptied.*\nw2 .*emptied"));
      skein(plan + " --apply").ok();
      skein("dev kill w1 w2").ok();
      Await.until(
          "the workers are down",
          WITHIN,
          () ->
              assertThat(skein("node ls --format {{.Status}}").ok().lines())
                  .containsSubsequence("Down", "Down"));
    }
    // An image that a switched-off node held lacks a copy until another node has fetched it.
    Await.until(
        "no problem is left", WITHIN, () -> assertThat(skein("alert ls -q").ok().text()).isEmpty());
    Await.until("the goal is reached", WITHIN, () -> skein(SUBMIT).ok());
  }

  private void restoreAfterTheSilence(AlertReceiver receiver) throws Exception {
    var last =
        Await.value(
            "the heartbeats have stopped",
            WITHIN,
            () ->
                Optional.of(receiver.arrivals().getLast())
                    .map(Arrival::nanos)
                    .filter(nanos -> System.nanoTime() - nanos > SILENCE.toNanos()));
    var passphrase = Files.writeString(lab.root().resolve("passphrase"), "only an exercise");
    var node = lab.managers().getFirst();
    skein(
            "--host unix://%s swarm restore --drop-nodes --passphrase-file %s --listen-addr %s %s"
                .formatted(node.socket(), passphrase, node.address(), ExerciseContext.backup(lab)))
        .ok();
    Await.until(
        "the restored cluster sends a heartbeat",
        WITHIN,
        () -> assertThat(receiver.arrivals().getLast().nanos()).isGreaterThan(last));
  }
}
