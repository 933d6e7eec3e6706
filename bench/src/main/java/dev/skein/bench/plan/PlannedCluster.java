package dev.skein.bench.plan;

import com.sun.management.OperatingSystemMXBean;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.loop.ControlCore;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.ObjIntConsumer;
import java.util.stream.Gatherers;

/// A leader's state and its planners, on one thread. The simulated workers act at once; the clock
/// advances with each round of planning.
@RealTime
final class PlannedCluster {
  private static final int CHANGES_PER_SET = 1_000;

  private static final OperatingSystemMXBean SYSTEM =
      ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private final IdSource ids = new IdSource(new Random(42));
  private final List<String> taskIds = new ArrayList<>();
  private ClusterState state = ClusterState.empty();
  private ControlCore core = newLeader();
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");
  private int services;
  private long applyNanos;
  private long planNanos;

  PlannedCluster(int nodes) {
    this(nodes, (_, _) -> {});
  }

  /// @param equip changes each node, by its number
  PlannedCluster(int nodes, ObjIntConsumer<Node.Builder> equip) {
    var changes = new ArrayList<Change>();
    for (var i = 0; i < nodes; i++) {
      var node = node(i);
      equip.accept(node, i);
      changes.add(ChangeSets.create(node.build()));
    }
    commitAll(changes);
    settle();
  }

  private Node.Builder node(int number) {
    var node = Node.newBuilder().setId(ids.next()).setRole(NodeRole.NODE_ROLE_WORKER);
    node.getSpecBuilder()
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE)
        .putLabels("zone", "zone-" + number % 10);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
    var machine = node.getDescriptionBuilder().setHostname("node-" + number);
    machine.getPlatformBuilder().setOs("linux").setArchitecture("x86_64");
    machine.getResourcesBuilder().setNanoCpus(64_000_000_000L).setMemoryBytes(256_000_000_000L);
    machine.addCapabilitiesBuilder().setName("process").setAvailable(true);
    return node;
  }

  private ControlCore newLeader() {
    return new ControlCore(Planners.create(ids), state);
  }

  /// Creates services of processes that reserve a tenth of a CPU each.
  void createServices(int count, int replicas) {
    var specs = new ArrayList<ServiceSpec>();
    for (var i = 0; i < count; i++) {
      var spec = ServiceSpec.newBuilder().setName("service-" + services++);
      var task = spec.getTaskTemplateBuilder().setRuntime("process");
      task.setRestartPolicy(RestartPolicy.newBuilder().setDelay(Times.proto(Duration.ZERO)));
      task.getResourcesBuilder().getReservationsBuilder().setNanoCpus(100_000_000L);
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
      specs.add(spec.build());
    }
    create(specs);
  }

  ClusterState state() {
    return state;
  }

  void create(List<ServiceSpec> specs) {
    var changes = new ArrayList<Change>();
    for (var spec : specs) {
      changes.add(
          ChangeSets.create(
              Service.newBuilder().setId(ids.next()).setSpec(spec).setSpecVersion(1).build()));
    }
    commitAll(changes);
  }

  private void commitAll(List<Change> changes) {
    changes.stream()
        .gather(Gatherers.windowFixed(CHANGES_PER_SET))
        .forEach(part -> commit(ChangeSets.of(now, part)));
  }

  private void commit(ChangeSet set) {
    var start = threadNanos();
    var before = state;
    var applied = before.apply(before.index() + 1, List.of(set));
    state = applied.state();
    applyNanos += threadNanos() - start;
    start = threadNanos();
    core.observe(new Commit(state.index(), before, state, applied.changes()));
    planNanos += threadNanos() - start;
  }

  /// Runs the planners and commits their plans until nothing is left to do.
  void settle() {
    while (true) {
      now = now.plusMillis(1);
      var start = threadNanos();
      var sets = core.plan(now);
      planNanos += threadNanos() - start;
      // A round is bounded, so an empty one may leave work.
      if (sets.isEmpty() && !core.hasWork(now)) {
        return;
      }
      sets.forEach(this::commit);
    }
  }

  /// Replaces the leader by a new one that knows only the state.
  void changeLeader() {
    core = newLeader();
  }

  /// Runs the planners, which check everything after a change of leader.
  ///
  /// @throws IllegalStateException when there is something to do
  void requireNothingToDo() {
    while (core.hasWork(now)) {
      var sets = core.plan(now);
      if (!sets.isEmpty()) {
        throw new IllegalStateException("a new leader would do more: " + sets.getFirst());
      }
    }
  }

  /// Reports all tasks as running.
  void runAll() {
    var changes = new ArrayList<Change>();
    taskIds.clear();
    for (var task : state.tasks().values()) {
      taskIds.add(task.getId());
      changes.add(status(task, TaskState.TASK_STATE_RUNNING, "started"));
    }
    commitAll(changes);
    settle();
  }

  /// Reports one running task again.
  void refresh(int number) {
    var task = task(number);
    commit(ChangeSets.of(now, status(task, TaskState.TASK_STATE_RUNNING, "report " + number)));
    settle();
  }

  /// Fails one task and runs its successor.
  void failAndReplace(int number) {
    var failed = task(number);
    commit(ChangeSets.of(now, status(failed, TaskState.TASK_STATE_FAILED, "failed")));
    settle();
    for (var task : state.tasksOfSlot(failed.getServiceId(), failed.getSlot())) {
      if (task.getStatus().getState() == TaskState.TASK_STATE_ASSIGNED) {
        commit(ChangeSets.of(now, status(task, TaskState.TASK_STATE_RUNNING, "started")));
        settle();
        taskIds.set(index(number), task.getId());
        return;
      }
    }
    throw new IllegalStateException("task " + failed.getId() + " was not replaced");
  }

  private int index(int number) {
    // A prime, so that consecutive reports concern different services and nodes.
    return (int) (number * 7_919L % taskIds.size());
  }

  private Task task(int number) {
    return Objects.requireNonNull(state.task(taskIds.get(index(number))), "the task is gone");
  }

  private Change status(Task task, TaskState to, String message) {
    return ChangeSets.status(
        task,
        TaskStatus.newBuilder()
            .setState(to)
            .setMessage(message)
            .setTimestamp(Times.timestamp(now))
            .build());
  }

  /// Checks how many tasks are in a state.
  void require(TaskState wanted, int count) {
    var found =
        state.tasks().values().stream()
            .filter(task -> task.getStatus().getState() == wanted)
            .count();
    if (found != count) {
      throw new IllegalStateException(found + " tasks are " + wanted + ", not " + count);
    }
  }

  /// Processor time of this process, in nanoseconds.
  static long processorNanos() {
    return SYSTEM.getProcessCpuTime();
  }

  private static long threadNanos() {
    return THREADS.getCurrentThreadCpuTime();
  }

  void forgetTimes() {
    applyNanos = 0;
    planNanos = 0;
  }

  /// Processor time spent applying commits, in nanoseconds.
  long applyNanos() {
    return applyNanos;
  }

  /// Processor time spent in the control loop, in nanoseconds.
  long planNanos() {
    return planNanos;
  }
}
