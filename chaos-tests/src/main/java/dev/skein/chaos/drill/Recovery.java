package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.ExperimentMonitor;
import dev.skein.chaos.experiment.Stage;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.proto.v1.ClusterVolume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Tells what a stack still lacks. Each answer is empty if it lacks nothing.
///
/// @param wellNodes the hostnames of the nodes that were well before the drill
/// @param protectedVolumes the names of the volumes that had a current standby before the drill
record Recovery(
    Stage stage,
    ExperimentMonitor monitor,
    DrilledStack stack,
    Set<String> wellNodes,
    Set<String> protectedVolumes) {

  /// All visitors must get their answers for this long.
  static final Duration QUIET = Duration.ofSeconds(2);

  private static final Set<String> STARTING =
      Set.of("assigned", "accepted", "preparing", "starting");

  /// Takes the cluster's present state as the one to return to.
  static Recovery to(Stage stage, ExperimentMonitor monitor, DrilledStack stack)
      throws IOException {
    return new Recovery(
        stage, monitor, stack, wellNodes(stage), protectedAmong(stack.volumes(stage.cluster())));
  }

  private static Set<String> wellNodes(Stage stage) throws IOException {
    return stage.cluster().list("/nodes").asList().stream()
        .filter(node -> Json.text(node, "Status.State").equals("ready"))
        .filter(
            node ->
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

  /// What keeps visitors from their answers now.
  String unanswered() {
    return stage.visitors().trouble(stage.journal().nanoTime() - QUIET.toNanos());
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
    return stage.visitors().awaitsNode() ? "a node that is back does not answer visitors" : "";
  }

  /// A volume that has not got its standby back.
  String unprotected() {
    try {
      var volumes = new TreeSet<>(protectedVolumes);
      if (!volumes.isEmpty()) {
        volumes.removeAll(protectedAmong(stack.volumes(stage.cluster())));
      }
      return volumes.isEmpty() ? "" : volumes.first() + " has no current standby";
    } catch (IOException e) {
      return "no manager answers: " + e.getMessage();
    }
  }

  /// Whether one of the stack's tasks starts, or one of its volumes moves.
  boolean isUnderWay() {
    try {
      var ids = stack.services().stream().map(service -> service.getId()).toList();
      var wanted = RequestTarget.of("/tasks").filter("desired-state", "running");
      return stage.cluster().list(wanted).asList().stream()
              .filter(task -> ids.contains(Json.text(task, "ServiceID")))
              .anyMatch(task -> STARTING.contains(Json.text(task, "Status.State")))
          || stack.volumes(stage.cluster()).stream().anyMatch(it -> !it.getJobId().isEmpty());
    } catch (IOException e) {
      return false;
    }
  }

  /// How far the stack does without a node.
  enum Cover {
    /// A service has no task elsewhere, or visitors get no answers.
    NONE,
    /// Every service answers, but one has fewer tasks than before, or fails some visitors.
    PARTIAL,
    /// Every task of the node has a successor.
    FULL
  }

  /// @param before the stack's tasks before the fault
  /// @param serves whether the node's own tasks can still answer, as during a drain
  Cover without(ChaosNode node, List<Place> before, boolean serves) {
    List<Place> now;
    try {
      now = stack.running(stage.cluster());
    } catch (IOException e) {
      return Cover.NONE;
    }
    // A new task on the node counts too: a service manager has started the daemon again.
    var elsewhere =
        now.stream().filter(it -> !it.node().equals(node) || !before.contains(it)).toList();
    if (stage.visitors().isDown(stage.journal().nanoTime() - QUIET.toNanos())) {
      return Cover.NONE;
    }
    var cover = unanswered().isEmpty() ? Cover.FULL : Cover.PARTIAL;
    for (var service : before.stream().map(Place::service).distinct().toList()) {
      if (count(serves ? now : elsewhere, service) == 0) {
        return Cover.NONE;
      }
      if (cover == Cover.FULL && count(elsewhere, service) < count(before, service)) {
        cover = Cover.PARTIAL;
      }
    }
    return cover;
  }

  private static long count(List<Place> places, String service) {
    return places.stream().filter(place -> place.service().equals(service)).count();
  }
}
