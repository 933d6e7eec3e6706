package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.volume.job.JobStep;
import dev.skein.worker.volume.job.MigrationState;
import dev.skein.worker.volume.job.MigrationState.Action;
import dev.skein.worker.volume.job.MigrationState.Event;
import dev.skein.worker.volume.job.MigrationState.Stage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A node's virtual machines. Does what `QemuMigrator` does, with the real [MigrationState], but
/// returns where that would block.
final class SimulatedMigrator {
  /// The steps of a migration that [#take] performs.
  static final Set<JobStep> STEPS =
      EnumSet.of(
          JobStep.SERVE,
          JobStep.STOP_SERVING,
          JobStep.MIRROR,
          JobStep.HAND_OVER,
          JobStep.LEAVE,
          JobStep.RECEIVE,
          JobStep.AWAIT_GUEST,
          JobStep.CONTINUE,
          JobStep.MOVE_IN,
          JobStep.UNDO);

  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final String RESTARTED = "the daemon has restarted";

  private final SimulatedWorker worker;
  private final SimulatedCluster cluster;
  private final SimulatedTime time;
  private final Chance chance;

  // By task. They survive the daemon.
  private final Map<String, SimulatedQemu> machines = new TreeMap<>();
  private final Map<String, MigrationState> notes = new TreeMap<>();

  // By job. They end with the daemon.
  private final Map<String, SimulatedStreams> departures = new TreeMap<>();
  private final Map<String, SimulatedStreams> landings = new TreeMap<>();
  private final Map<String, Instant> placed = new HashMap<>();
  private final Set<String> recovered = new HashSet<>();

  SimulatedMigrator(
      SimulatedWorker worker, SimulatedCluster cluster, SimulatedTime time, Chance chance) {
    this.worker = worker;
    this.cluster = cluster;
    this.time = time;
    this.chance = chance;
  }

  // ---- Machines

  void boot(String taskId, SimulatedProcess process, List<String> volumes) {
    var qemu = new SimulatedQemu(cluster.machines().boot(taskId, worker.id()), process, worker);
    volumes.forEach(name -> qemu.disks.put(name, worker.volumes().volumes.get(name)));
    qemu.memory = 0;
    qemu.resume();
    add(taskId, qemu);
  }

  private void add(String taskId, SimulatedQemu qemu) {
    require(
        machines.put(taskId, qemu) == null, "task %s exists on %s already", taskId, worker.id());
    keepBusy(qemu);
  }

  private void keepBusy(SimulatedQemu qemu) {
    if (qemu.process.isRunning()) {
      qemu.step();
      time.after(chance.millis(1, 3_000), () -> keepBusy(qemu));
    }
  }

  void remove(String taskId) {
    var qemu = machines.remove(taskId);
    if (qemu != null) {
      qemu.process.end(137);
    }
  }

  /// Ends the task's QEMU, also one that the agent does not know yet.
  void crash(String taskId) {
    worker.failProcess(taskId, 1);
    var qemu = machine(taskId);
    if (qemu != null) {
      qemu.process.end(1);
    }
  }

  private @Nullable SimulatedQemu machine(String taskId) {
    var qemu = machines.get(taskId);
    return qemu != null && qemu.process.isRunning() ? qemu : null;
  }

  /// Whether a health probe has to wait.
  boolean isSlowed(String taskId) {
    var migrationState = custody(taskId);
    var streams = departures.get(migrationState.jobId());
    return machine(taskId) != null
        && (migrationState.stage() == Stage.RELEASED || (streams != null && streams.isFinishing()));
  }

  /// What the migrations have left behind; null for nothing.
  @Nullable String leftover() {
    for (var id : machines.keySet()) {
      var qemu = machine(id);
      if (!worker.has(id) || (qemu != null && (qemu.paused || qemu.held))) {
        return "a paused or waiting machine " + id;
      }
    }
    return notes.isEmpty() ? null : "the notes " + notes;
  }

  // ---- Faults

  void breakStreams() {
    departures.values().forEach(SimulatedStreams::breakOff);
    landings.values().forEach(SimulatedStreams::breakOff);
  }

  void die() {
    breakStreams();
    List.of(departures, landings, placed).forEach(Map::clear);
    recovered.clear();
  }

  /// The notes are not synced.
  void powerOff() {
    List.copyOf(machines.keySet()).forEach(this::remove);
    notes.values().removeIf(_ -> chance.in(2));
  }

  void recover() {
    for (var id : List.copyOf(notes.keySet())) {
      var jobId = notes.get(id).jobId();
      recovered.add(jobId);
      cluster.machines().reach("a restart in " + custody(id).stage());
      learn(id, Event.INTERRUPTED, jobId);
    }
  }

  // ---- Custody

  private MigrationState custody(String taskId) {
    var note = notes.getOrDefault(taskId, MigrationState.NONE);
    var qemu = machine(taskId);
    var streams = departures.get(note.jobId());
    return note.given(qemu != null && qemu.held, streams != null && !streams.hasReleased());
  }

  private Action learn(String taskId, Event news, String jobId) {
    var migrationState = custody(taskId);
    var verdict = migrationState.on(news, jobId);
    var qemu = machine(taskId);
    if (migrationState.jobId().equals(jobId)) {
      cluster.trace(
          "%s has %s as %s, %s: %s", worker.id(), taskId, migrationState.stage(), news, verdict);
      cluster.machines().reach(migrationState.stage() + " and " + news);
    }
    if (verdict == Action.KILL && migrationState.isIncoming()) {
      var task = cluster.state().task(taskId);
      require(
          qemu == null
              || task == null
              || !task.getMigrationId().equals(jobId)
              || !TaskStates.isLive(task),
          "%s discards the only copy of guest %s",
          worker.id(),
          taskId);
      close(landings, jobId);
      remove(taskId);
      notes.remove(taskId);
    } else if (verdict == Action.CONTINUE) {
      if (qemu != null) {
        qemu.held = false;
        qemu.resume();
      }
      if (!migrationState.isIncoming()) {
        notes.remove(taskId);
      }
    }
    return verdict;
  }

  private static void close(Map<String, SimulatedStreams> ends, String jobId) {
    var streams = ends.remove(jobId);
    if (streams != null) {
      streams.breakOff();
    }
  }

  void retain(Set<String> jobIds) {
    placed.keySet().retainAll(jobIds);
    for (var id : List.copyOf(notes.keySet())) {
      var note = notes.get(id);
      if (note.isUnordered(jobIds)) {
        learn(id, Event.UNORDERED, note.jobId());
      }
    }
  }

  // ---- Steps

  /// Returns false where the real step would block.
  boolean take(JobStep step, VolumeOrder order, VolumeReport.Builder report) throws IOException {
    var job = order.getJob();
    var id = job.getTaskId();
    switch (step) {
      case SERVE -> {
        return serve(job, report);
      }
      case STOP_SERVING -> {
        learn(id, Event.INTERRUPTED, job.getId());
        close(departures, job.getId());
      }
      case MIRROR, HAND_OVER -> {
        var streams = departures.get(job.getId());
        var isTaken =
            step == JobStep.MIRROR ? !streams.isBroken() && streams.mirror() : streams.handOver();
        if (streams.isBroken()) {
          streams.breakOff();
          if (step == JobStep.HAND_OVER) {
            learn(id, Event.INTERRUPTED, job.getId());
          }
          throw new IOException("the target does not answer");
        }
        return isTaken;
      }
      case LEAVE -> {
        if (learn(id, Event.SWITCHED, job.getId()) == Action.KILL) {
          if (worker.isAssigned(id)) {
            return false;
          }
          notes.remove(id);
        }
      }
      case RECEIVE -> {
        return receive(order);
      }
      case AWAIT_GUEST -> {
        return awaitGuest(job, report);
      }
      case CONTINUE -> learn(id, Event.SWITCHED, job.getId());
      case MOVE_IN -> {
        return moveIn(job);
      }
      case UNDO -> learn(id, Event.FAILED, job.getId());
      default -> throw new IllegalArgumentException(step.name());
    }
    return true;
  }

  private boolean serve(VolumeJob job, VolumeReport.Builder report) throws IOException {
    var id = job.getTaskId();
    var qemu = machine(id);
    if (!MigrationState.canBeginSending(job) || recovered.contains(job.getId())) {
      throw new IOException(RESTARTED);
    } else if (notes.containsKey(id)) {
      return false;
    } else if (qemu == null || !worker.has(id)) {
      throw new IOException("the machine does not run");
    } else {
      notes.put(id, new MigrationState(Stage.SENDING, job.getId()));
      departures.put(job.getId(), new SimulatedStreams(qemu, time, chance));
      report.setPort(1);
    }
    return true;
  }

  private boolean receive(VolumeOrder order) throws IOException {
    var job = order.getJob();
    var id = job.getTaskId();
    if (recovered.contains(job.getId())) {
      throw new IOException(RESTARTED);
    }
    if (worker.isAssigned(id) || custody(id).isIncoming()) {
      return false;
    }
    notes.put(id, new MigrationState(Stage.WAITING, job.getId()));
    var streams = cluster.worker(job.getSourceNodeId()).migrator().departures.get(job.getId());
    if (streams == null || streams.isBroken() || worker.isDiskFull()) {
      throw new IOException("cannot copy the machine");
    }
    var source = streams.source;
    var process = source.process.continued(worker.started(order.getTaskPortsList(), true));
    var qemu = new SimulatedQemu(source.guest, process, worker);
    source.disks.forEach(
        (name, copy) -> qemu.disks.put(name, new SimulatedDisk.Copy(copy.data, 0)));
    if (!qemu.disks.isEmpty()) {
      worker.volumes().staged.get(job.getId()).putAll(qemu.disks);
    }
    add(id, qemu);
    streams.connect(qemu);
    landings.put(job.getId(), streams);
    return true;
  }

  private boolean awaitGuest(VolumeJob job, VolumeReport.Builder report) throws IOException {
    var streams = landings.get(job.getId());
    var qemu = machine(job.getTaskId());
    if (streams == null || qemu == null || streams.isHopeless()) {
      throw new IOException(streams == null ? RESTARTED : "cannot copy the machine");
    } else if (streams.hasArrived()) {
      notes.put(job.getTaskId(), new MigrationState(Stage.COMPLETE, job.getId()));
      report.addAllTaskPorts(qemu.process.started().ports());
      return true;
    }
    return false;
  }

  private boolean moveIn(VolumeJob job) {
    var since = placed.computeIfAbsent(job.getId(), _ -> time.now());
    if (!custody(job.getTaskId()).awaitsAgent(job.getId())) {
      return true;
    }
    if (!worker.isConnected()) {
      placed.put(job.getId(), time.now());
    } else if (since.plus(PATIENCE).isBefore(time.now())) {
      learn(job.getTaskId(), Event.UNORDERED, job.getId());
    }
    return false;
  }

  /// The agent's part on the target. Returns null while it has to wait for the volumes.
  @Nullable TaskEvent takeOver(Task task, List<String> volumes) {
    var id = task.getId();
    var jobId = task.getMigrationId();
    if (learn(id, Event.SWITCHED, jobId) == Action.CONTINUE && !placed.containsKey(jobId)) {
      return null;
    }
    var qemu = machines.get(id);
    if (qemu == null
        || !custody(id).awaitsAgent(jobId)
        || volumes.stream().anyMatch(worker.volumes()::refuses)) {
      learn(id, Event.UNORDERED, jobId);
      return new TaskEvent.StartFailed("the node no longer has the task");
    }
    notes.remove(id);
    close(landings, jobId);
    worker.admit(id, qemu.process, volumes);
    return qemu.process.started();
  }
}
