package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// One node's copy of a virtual machine. All copies share the [Guest], which knows where it may
/// execute and which of its states has run last.
final class SimulatedQemu {
  final Guest guest;
  final SimulatedProcess process;

  /// The open files, which a rename does not affect. By the volume's name.
  final Map<String, SimulatedDisk.Copy> disks = new TreeMap<>();

  /// The target's files that get each write too.
  final Map<String, SimulatedDisk.Copy> mirrors = new TreeMap<>();

  private final SimulatedWorker worker;

  /// The number of the guest's state that this copy has; negative for none.
  long memory = -1;

  boolean paused = true;

  /// The mark on a source's disk that the last state may leave.
  boolean held;

  static final class Guest {
    final String taskId;

    /// The node that the state has named last.
    private String owner;

    private long latest;
    private @Nullable SimulatedQemu executor;

    Guest(String taskId, String owner) {
      this.taskId = taskId;
      this.owner = owner;
    }

    /// The state names another node.
    void passTo(String nodeId) {
      require(
          executor == null || !executor.executes(),
          "guest %s was given to %s while it executes on %s",
          taskId,
          nodeId,
          owner);
      owner = nodeId;
    }
  }

  SimulatedQemu(Guest guest, SimulatedProcess process, SimulatedWorker worker) {
    this.guest = guest;
    this.process = process;
    this.worker = worker;
  }

  boolean executes() {
    return process.isRunning() && !paused;
  }

  void resume() {
    paused = false;
    step();
  }

  /// Unless it is paused, the guest changes its memory, and writes to its disks and flushes them.
  void step() {
    if (!executes()) {
      return;
    }
    var other = guest.executor;
    require(
        other == null || other == this || !other.executes(),
        "guest %s executes twice, on %s and on %s",
        guest.taskId,
        worker.id(),
        guest.owner);
    require(
        guest.owner.equals(worker.id()),
        "guest %s executes on %s, but belongs to %s",
        guest.taskId,
        worker.id(),
        guest.owner);
    require(
        memory == guest.latest,
        "guest %s continues on %s from state %d, but state %d has run",
        guest.taskId,
        worker.id(),
        memory,
        guest.latest);
    guest.executor = this;
    memory = ++guest.latest;
    disks.forEach(worker.volumes()::write);
    mirrors.forEach((name, mirror) -> mirror.writes = disks.get(name).writes);
  }
}
