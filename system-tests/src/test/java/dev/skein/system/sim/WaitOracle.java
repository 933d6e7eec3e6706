package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Checks that every replica runs in the end. A replica that waits must name a command, and that
/// command must end the wait. Judges by the simulated processes and by `service explain`.
final class WaitOracle {
  private static final Duration POLL = Duration.ofSeconds(5);

  /// How long the operator waits before each intervention.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /// Longer than any wait that ends automatically.
  private static final Duration TIMEOUT = Duration.ofMinutes(12);

  private static final int REPLICAS_MAX = 3;

  private final SimulatedCluster cluster;
  private final SimulatedClient client;
  private final CarelessFaults machines;
  private final List<String> spares = new ArrayList<>();
  private final Set<String> commandsRun = new HashSet<>();

  WaitOracle(SimulatedCluster cluster, SimulatedClient client, CarelessFaults machines) {
    this.cluster = cluster;
    this.client = client;
    this.machines = machines;
  }

  /// Call it once the transient faults have ended. Drained and lost nodes stay as they are.
  void check() {
    var intervened = cluster.now();
    var calmPolls = 0;
    while (calmPolls < 2) {
      cluster.passUntil(cluster.now().plus(POLL));
      var waiting = cluster.state().services().values().stream().filter(this::waits).toList();
      calmPolls = waiting.isEmpty() ? calmPolls + 1 : 0;
      var waited = Duration.between(intervened, cluster.now());
      if (waiting.isEmpty() || waited.compareTo(spares.isEmpty() ? POLL : PATIENCE) <= 0) {
        continue;
      }
      if (spares.isEmpty()) {
        // A replica that only lacks a suitable node needs no advice.
        for (var i = 0; i < REPLICAS_MAX; i++) {
          spares.add(machines.joinSpare());
        }
        intervened = cluster.now();
      } else if (intervene(waiting, waited.compareTo(TIMEOUT) > 0)) {
        intervened = cluster.now();
      }
    }
  }

  private boolean waits(Service service) {
    if (service.getPendingDelete() || service.getStopped()) {
      return false;
    }
    var running =
        cluster.state().tasksOfService(service.getId()).stream()
            .filter(task -> task.getDesiredState() == TaskState.TASK_STATE_RUNNING)
            .filter(task -> !task.getNodeId().isEmpty() && runs(task))
            .map(Task::getSlot)
            .distinct()
            .count();
    return running < service.getSpec().getMode().getReplicated().getReplicas();
  }

  private boolean runs(Task task) {
    var worker = cluster.worker(task.getNodeId());
    return worker.isRunning(task.getId()) && !worker.leases().isFenced(task.getId());
  }

  /// Runs one of the commands that the waiting replicas name. Returns false if there is none.
  private boolean intervene(List<Service> waiting, boolean isOverdue) {
    var sentences = new ArrayList<String>();
    try {
      for (var service : waiting) {
        client.explain(service.getSpec().getName()).forEach(it -> sentences.add(it.getSentence()));
      }
    } catch (SimulatedApi.Refusal refusal) {
      throw new Violation("service explain fails: " + refusal.getMessage());
    }
    for (var sentence : sentences) {
      // Most simulated volumes have no backup.
      var commands =
          SimulatedClient.commandsIn(sentence).stream()
              .filter(command -> !command.startsWith("skein volume restore"))
              .toList();
      if (!commands.isEmpty() && commands.stream().noneMatch(it -> wasRun(sentence, it))) {
        run(sentence, cluster.chance().of(commands));
        return true;
      }
    }
    require(
        !isOverdue,
        "%s: %s: %s",
        commandsRun.isEmpty() ? "wait without a command" : "wait after " + commandsRun,
        waiting.getFirst().getSpec().getName(),
        sentences);
    return false;
  }

  private boolean wasRun(String sentence, String command) {
    return commandsRun.contains(replicaOf(sentence) + ": " + command);
  }

  private static String replicaOf(String sentence) {
    return sentence.substring(0, sentence.indexOf(' '));
  }

  private void run(String sentence, String command) {
    cluster.trace("%s", sentence);
    try {
      client.run(command.replace("NODE", cluster.chance().of(spares)));
    } catch (SimulatedApi.Refusal refusal) {
      var message = String.valueOf(refusal.getMessage());
      require(
          message.contains(SimulatedApi.OUTCOME_UNKNOWN),
          "refused advice: \"%s\" fails with: %s; it was named by: %s",
          command,
          message,
          sentence);
      return;
    }
    commandsRun.add(replicaOf(sentence) + ": " + command);
    cluster.reach("the operator ends a wait");
  }
}
