package dev.skein.chaos.drill;

import dev.skein.chaos.drill.NodeAbsence.Probes;
import dev.skein.chaos.experiment.ExperimentMonitor;
import dev.skein.chaos.experiment.Stage;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.proto.v1.ClusterVolume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;

/// Tells what a stack still lacks. Each answer is empty if it lacks nothing.
///
/// @param wellNodes the hostnames of the nodes that were well before the drill
/// @param protectedVolumes the names of the volumes that had a current standby before the drill
record Recovery(
    Stage stage,
    ExperimentMonitor monitor,
    ProbeCoverage coverage,
    Set<String> wellNodes,
    Set<String> protectedVolumes) {

  /// All visitors must get their answers for at least this long.
  private static final Duration QUIET = Duration.ofSeconds(2);

  private static final Set<String> STARTING =
      Set.of("assigned", "accepted", "preparing", "starting");

  /// Takes the cluster's present state as the one to return to.
  static Recovery to(Stage stage, ExperimentMonitor monitor, ProbeCoverage coverage)
      throws IOException {
    return new Recovery(
        stage,
        monitor,
        coverage,
        wellNodes(stage),
        protectedAmong(coverage.stack().volumes(stage.cluster())));
  }

  private static Set<String> wellNodes(Stage stage) throws IOException {
    return stage.cluster().list("/nodes").asList().stream()
        .filter(node -> Json.text(node, "Status.State").equals("ready"))
        .filter(node ->
            Json.at(node, "ManagerStatus") == null
                || Json.text(node, "ManagerStatus.Reachability").equals("reachable"))
        .map(node -> Json.text(node, "Description.Hostname"))
        .collect(Collectors.toSet());
  }

  private static Set<String> protectedAmong(List<ClusterVolume> volumes) {
    return volumes.stream()
        .filter(it -> it.getStandby().hasRound() && it.getStandby().getProblem().isEmpty())
        .map(ClusterVolume::getName)
        .collect(Collectors.toSet());
  }

  DrilledStack stack() {
    return coverage.stack();
  }

  /// The time in which every probe has a result, even one that has slowed down to half its rate.
  Duration quiet() {
    return stage.traffic().streams().stream()
        .map(stream -> stream.interval().multipliedBy(5).dividedBy(2))
        .reduce(QUIET, BinaryOperator.maxBy(Duration::compareTo));
  }

  /// What keeps visitors from their answers now.
  String unanswered() {
    return stage.traffic().trouble(stage.journal().nanoTime() - quiet().toNanos());
  }

  /// What differs from the state before the drill, apart from placement and standbys.
  String missing() {
    var tasks = monitor.missingSince(stage.journal().nanoTime() - QUIET.toNanos());
    if (!tasks.isEmpty()) {
      return tasks;
    }
    var answers = unanswered();
    if (!answers.isEmpty()) {
      return answers;
    }
    try {
      var away = new TreeSet<>(wellNodes);
      away.removeAll(wellNodes(stage));
      if (!away.isEmpty()) {
        return away.first() + " is not back";
      }
    } catch (IOException e) {
      return "no manager answers: " + e.getMessage();
    }
    return stage.traffic().awaitsNode() ? "a node that is back does not answer visitors" : "";
  }

  /// A volume that has not got its standby back.
  String unprotected() {
    try {
      var volumes = new TreeSet<>(protectedVolumes);
      if (!volumes.isEmpty()) {
        volumes.removeAll(protectedAmong(stack().volumes(stage.cluster())));
      }
      return volumes.isEmpty() ? "" : volumes.first() + " has no current standby";
    } catch (IOException e) {
      return "no manager answers: " + e.getMessage();
    }
  }

  /// Whether one of the stack's tasks starts, or one of its volumes moves.
  boolean isUnderWay() {
    try {
      var ids = stack().services().stream().map(service -> service.getId()).toList();
      var wanted = RequestTarget.of("/tasks").filter("desired-state", "running");
      return stage.cluster().list(wanted).asList().stream()
              .filter(task -> ids.contains(Json.text(task, "ServiceID")))
              .anyMatch(task -> STARTING.contains(Json.text(task, "Status.State")))
          || stack().volumes(stage.cluster()).stream().anyMatch(it -> !it.getJobId().isEmpty());
    } catch (IOException e) {
      return false;
    }
  }

  /// How far the stack does without a node now; see [NodeAbsence#of].
  NodeAbsence without(ChaosNode node, List<Place> before, boolean serves) {
    try {
      var now = stack().running(stage.cluster());
      return NodeAbsence.of(node, before, now, serves, probes(), coverage::isUnwatched);
    } catch (IOException e) {
      return NodeAbsence.unlisted(probes());
    }
  }

  private Probes probes() {
    var since = stage.journal().nanoTime() - quiet().toNanos();
    if (stage.traffic().isDown(since)) {
      return Probes.DOWN;
    }
    if (!unanswered().isEmpty()) {
      return Probes.TROUBLED;
    }
    // One command that hangs on a busy machine must not decide the row.
    return stage.traffic().haveAnswers(since - AppProbe.PATIENCE.toNanos())
        ? Probes.WORKING
        : Probes.UNKNOWN;
  }
}
