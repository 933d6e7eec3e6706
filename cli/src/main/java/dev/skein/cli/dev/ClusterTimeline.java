package dev.skein.cli.dev;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;
import static java.util.Objects.requireNonNull;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LabView;
import dev.skein.proto.v1.Moment;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Turns polled states of a local cluster into events. It tells no more than `dev ps`, `node ls`
/// and `service ps`, so it gives no exercise away. Thread-safe.
final class ClusterTimeline {
  static final int MOMENTS_MAX = 200;
  private static final String REMOVED = "removed";

  /// The last known state of a node.
  private static final class KnownNode {
    final String name;
    boolean isManager;
    String process = "";
    LabPulse pulse = LabPulse.getDefaultInstance();
    Instant askedAt = Instant.MIN;
    boolean isMarkedDown;

    /// Whether it has been killed or frozen, and has had no session with a leader since.
    boolean isAway;

    @Nullable Instant lostAt;
    String shown = "";

    /// The service of each task that runs on it.
    final List<String> replicas = new ArrayList<>();

    KnownNode(String name) {
      this.name = name;
    }
  }

  /// A service's last moment, and since when it has lacked replicas.
  private record Shown(long running, long wanted, Condition condition, Instant shortSince) {}

  private final InstantSource clock;
  private final List<Moment> moments = new ArrayList<>();
  private final Map<String, KnownNode> machines = new LinkedHashMap<>();
  private final Map<String, Shown> services = new HashMap<>();
  private @Nullable KnownNode leader;
  private String clusterState = "";
  private @Nullable Instant leaderLostAt;

  private boolean hasListed;

  /// This is false during the first poll, whose findings are no events and get no sentence.
  private boolean isTelling;

  ClusterTimeline(InstantSource clock) {
    this.clock = clock;
  }

  /// Adds a node as it is found. Call [#begin] after the last one.
  ///
  /// @param process as in [#process]
  synchronized void add(String name, boolean isManager, String process, @Nullable LabPulse pulse) {
    var machine = new KnownNode(name);
    machines.put(name, machine);
    machine.isManager = pulse == null ? isManager : pulse.getManager();
    if (pulse == null) {
      noteProcess(machine, process);
      machine.lostAt = null;
    } else {
      machine.process = process;
      machine.pulse = pulse;
    }
  }

  /// Notes the first moments.
  synchronized void begin() {
    update();
    isTelling = true;
  }

  /// @param state of a node's daemon: `running`, `paused` or `stopped`
  synchronized void process(String name, String state) {
    if (!machine(name).process.equals(state)) {
      noteProcess(machine(name), state);
      update();
    }
  }

  private void noteProcess(KnownNode machine, String state) {
    var wasFrozen = machine.process.equals("paused");
    machine.process = state;
    machine.pulse = LabPulse.getDefaultInstance();
    machine.replicas.clear();
    machine.isAway = true;
    machine.lostAt = machine.lostAt == null ? clock.instant() : machine.lostAt;
    switch (state) {
      case "stopped" -> note(machine, CONDITION_FAILING, "killed", "was killed, or has ended");
      case "paused" -> note(machine, CONDITION_FAILING, "frozen", "is frozen");
      default ->
          note(
              machine,
              CONDITION_CHANGING,
              "joining",
              (wasFrozen ? "goes on" : "starts") + ", and looks for a leader");
    }
  }

  /// Whether to ask for a node's pulse now: always if it can win an election, and otherwise once in
  /// a period.
  synchronized boolean awaitsPulse(String name, Duration period) {
    var machine = machine(name);
    var isUrgent = leader == null && machine.pulse.getManager();
    if (!isUrgent && machine.askedAt.isAfter(clock.instant().minus(period))) {
      return false;
    }
    machine.askedAt = clock.instant();
    return true;
  }

  /// @param pulse null if the daemon gave none; it may only be busy
  synchronized void pulse(String name, @Nullable LabPulse pulse) {
    var machine = machine(name);
    if (pulse != null && machine.process.equals("running") && !pulse.equals(machine.pulse)) {
      machine.pulse = pulse;
      machine.isAway &= !pulse.getConnected();
      update();
    }
  }

  synchronized boolean leads(String name) {
    return machine(name).equals(leader);
  }

  /// Takes the leader's lists.
  ///
  /// @param tasks those that are desired to run
  synchronized void listed(List<Node> nodes, List<Service> all, List<Task> tasks) {
    isTelling = hasListed;
    var names = new HashMap<String, String>();
    all.forEach(service -> names.put(service.getId(), service.getSpec().getName()));
    for (var machine : machines.values()) {
      // A node that has joined again is listed twice.
      var node =
          nodes.stream()
              .filter(each -> each.getDescription().getHostname().equals(machine.name))
              .max(Comparator.comparing(Node::getCreatedAt, Times::compare))
              .orElse(Node.getDefaultInstance());
      noteListed(machine, node);
      machine.replicas.clear();
      tasks.stream()
          .filter(task -> !machine.isAway && task.getNodeId().equals(node.getId()))
          .filter(task -> task.getStatus().getState() == TaskState.TASK_STATE_RUNNING)
          .forEach(task -> machine.replicas.add(names.getOrDefault(task.getServiceId(), "")));
    }
    for (var name : List.copyOf(services.keySet())) {
      if (!names.containsValue(name)) {
        services.remove(name);
        note("service", name, CONDITION_IDLE, REMOVED, name + " was removed.");
      }
    }
    for (var service : all) {
      var spec = service.getSpec();
      if (spec.getMode().hasGlobal()) {
        var own = tasks.stream().filter(task -> task.getServiceId().equals(service.getId()));
        noteService(spec.getName(), own.count());
      } else if (spec.getMode().hasReplicated()) {
        noteService(spec.getName(), spec.getMode().getReplicated().getReplicas());
      }
    }
    hasListed = true;
    isTelling = true;
    update();
  }

  private void noteListed(KnownNode machine, Node node) {
    machine.isManager = node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER;
    var state = node.getStatus().getState();
    if (state == NodeState.NODE_STATE_DOWN && !machine.isMarkedDown) {
      var text = "was marked down by the leader" + since(machine.lostAt, "it was lost");
      note(machine, CONDITION_FAILING, "marked down", text);
      machine.isMarkedDown = true;
    } else if (state == NodeState.NODE_STATE_READY) {
      machine.isMarkedDown = false;
    }
  }

  private void update() {
    noteCluster();
    for (var machine : machines.values()) {
      var role = role(machine);
      if (!machine.isAway && !machine.isMarkedDown && !role.equals(machine.shown)) {
        var as = (role.equals("leader") ? "the " : "a ") + role;
        var text =
            machine.lostAt == null
                ? "is " + as
                : "is back as " + as + since(machine.lostAt, "it was lost");
        note(machine, CONDITION_HEALTHY, role, text);
        machine.lostAt = null;
      }
    }
    Map.copyOf(services).forEach((name, shown) -> noteService(name, shown.wanted));
  }

  private void noteCluster() {
    var before = leader;
    // A leader that is cut off may not know yet that it has a successor.
    leader =
        machines.values().stream()
            .filter(machine -> machine.pulse.getLeadingTerm() > 0)
            .max(Comparator.comparingLong(machine -> machine.pulse.getLeadingTerm()))
            .orElse(null);
    if (before != null && !before.equals(leader)) {
      leaderLostAt = leader == null ? clock.instant() : null;
    }
    var managers = machines.values().stream().filter(machine -> machine.isManager).count();
    var voters = machines.values().stream().filter(machine -> machine.pulse.getManager()).count();
    if (leader != null && !leader.equals(before)) {
      var text = leader.name + " was elected" + since(leaderLostAt, "the leader was lost") + ".";
      noteCluster(CONDITION_HEALTHY, leader.name + " leads", text);
    } else if (leader == null && voters * 2 <= managers) {
      var text =
          "Only %d of %d managers can vote, so nothing can be changed.".formatted(voters, managers);
      noteCluster(CONDITION_FAILING, "no quorum", text);
    } else if (leader == null) {
      noteCluster(
          CONDITION_DEGRADED, "no leader", "No manager leads, so changes wait for an election.");
    }
  }

  private void noteCluster(Condition condition, String state, String text) {
    if (leader != null || !state.equals(clusterState)) {
      clusterState = state;
      note("cluster", "cluster", condition, state, text);
    }
  }

  /// Replicas on a node that is away don't count, although the leader learns that only later.
  private void noteService(String name, long wanted) {
    var running =
        machines.values().stream()
            .flatMap(each -> each.replicas.stream())
            .filter(name::equals)
            .count();
    var last = services.get(name);
    if (last != null && last.running == running && last.wanted == wanted) {
      return;
    }
    var wasHurt =
        last != null
            && (last.condition == CONDITION_DEGRADED || last.condition == CONDITION_FAILING);
    var text = "%s runs %d of %d replicas.".formatted(name, running, wanted);
    var condition = wanted == 0 ? CONDITION_IDLE : CONDITION_HEALTHY;
    var shortSince = last != null && wasHurt ? last.shortSince : clock.instant();
    if (running < wanted && (wasHurt || (last != null && running < last.running))) {
      condition = running == 0 ? CONDITION_FAILING : CONDITION_DEGRADED;
    } else if (running < wanted) {
      condition = CONDITION_CHANGING;
    } else if (last != null && wasHurt && running > last.running) {
      text = name + " has healed" + since(shortSince, "it lost a replica") + ".";
    }
    services.put(name, new Shown(running, wanted, condition, shortSince));
    note("service", name, condition, running + "/" + wanted, text);
  }

  private String since(@Nullable Instant then, String event) {
    if (then == null) {
      return "";
    }
    var seconds = Duration.between(then, clock.instant()).toMillis() / 1000.0;
    return String.format(Locale.ROOT, ", %.1f s after %s", seconds, event);
  }

  private void note(KnownNode machine, Condition condition, String state, String text) {
    machine.shown = state;
    note("node", machine.name, condition, state, machine.name + " " + text + ".");
  }

  private void note(String kind, String name, Condition condition, String state, String text) {
    moments.add(
        Moment.newBuilder()
            .setTime(Times.timestamp(clock.instant()))
            .setKind(kind)
            .setName(name)
            .setCondition(condition)
            .setState(state)
            .setText(isTelling ? text : "")
            .build());
    if (moments.size() > MOMENTS_MAX) {
      moments.stream().filter(this::isPast).findFirst().ifPresent(moments::remove);
    }
  }

  /// Whether it no longer tells the state of a subject that exists.
  private boolean isPast(Moment moment) {
    return moment.getState().equals(REMOVED)
        || moments.subList(moments.indexOf(moment) + 1, moments.size()).stream()
            .anyMatch(it ->
                it.getKind().equals(moment.getKind()) && it.getName().equals(moment.getName()));
  }

  private KnownNode machine(String name) {
    return requireNonNull(machines.get(name));
  }

  private String role(KnownNode machine) {
    return machine.equals(leader) ? "leader" : machine.isManager ? "manager" : "worker";
  }

  synchronized List<LabView.Member> members() {
    return machines.values().stream()
        .map(it ->
            LabView.Member.newBuilder()
                .setName(it.name)
                .setRole(role(it))
                .setState(it.process)
                .build())
        .toList();
  }

  synchronized List<Moment> moments() {
    return List.copyOf(moments);
  }
}
