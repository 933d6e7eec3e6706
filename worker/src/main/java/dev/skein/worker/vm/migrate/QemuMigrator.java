package dev.skein.worker.vm.migrate;

import dev.skein.host.file.KeyedLock;
import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.agent.effect.MigrationTracker;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.transfer.Transfers;
import dev.skein.worker.vm.RunningVm;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.vm.migrate.MigrationStateFiles.StateFile;
import dev.skein.worker.volume.job.MigrationState;
import dev.skein.worker.volume.job.MigrationState.Action;
import dev.skein.worker.volume.job.MigrationState.Event;
import dev.skein.worker.volume.job.MigrationState.Stage;
import dev.skein.worker.volume.job.Migrator;
import dev.skein.worker.volume.job.VolumeCopier;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Carries out a node's part in migrations, and the verdicts of [MigrationState]. Has no thread
/// while nothing migrates. Thread-safe.
public final class QemuMigrator implements Migrator, MigrationTracker, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(QemuMigrator.class);
  private static final Duration POLL = Duration.ofMillis(10);

  /// For how long a node waits for a message that the leader has sent along with an order.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final String RESTARTED = "the daemon has restarted";

  /// What migrations work with.
  ///
  /// @param assigned whether the agent has the task with this id
  /// @param connected whether the node has a session with the leader
  public record Parts(
      VmRuntime machines,
      TaskNetwork network,
      Transfers transfers,
      String hostname,
      InstantSource clock,
      Predicate<String> assigned,
      BooleanSupplier connected) {}

  private final Parts parts;
  private final MigrationStateFiles stateFiles;
  private final KeyedLock busy = new KeyedLock();
  private final AtomicLong handOvers = new AtomicLong();

  // All by the job's id.
  private final Map<String, MigrationSource> departures = new ConcurrentHashMap<>();
  private final Map<String, MigrationTarget> landings = new ConcurrentHashMap<>();
  private final Map<String, Duration> pauses = new ConcurrentHashMap<>();
  private final Set<String> placed = ConcurrentHashMap.newKeySet();

  /// The jobs that an earlier daemon has begun.
  private final Set<String> recovered = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /// Touches neither the disk nor the network.
  public QemuMigrator(Parts parts, Path directory) {
    this.parts = parts;
    stateFiles = new MigrationStateFiles(directory);
  }

  /// Deals with what an earlier daemon has left. Call it after the runtime's adoption, and before
  /// the networks and the agent start.
  public void recover() throws IOException {
    stateFiles.load();
    for (var machine : parts.machines().arriving()) {
      if (stateFiles.of(machine.id()) == null) {
        discard(machine.id());
      }
    }
    for (var entry : stateFiles.all().entrySet()) {
      var id = entry.getKey();
      recovered.add(entry.getValue().jobId());
      if (custody(id).isIncoming() && parts.machines().has(id)) {
        // The daemon ended just after the agent had got the task.
        stateFiles.remove(id, entry.getValue().jobId());
      }
      learnOrLog(id, Event.INTERRUPTED, entry.getValue().jobId());
      var machine = machine(id);
      if (custody(id).isIncoming() && machine != null) {
        var assigned = AssignedTask.parseFrom(machine.spec().metadata());
        parts.network().adopt(id, assigned.getTask().getStatus().getPortsList());
      }
    }
  }

  private @Nullable RunningVm machine(String taskId) {
    try {
      var machine = parts.machines().machine(taskId);
      return machine.runs() ? machine : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private MigrationState custody(String taskId) {
    var note = stateFiles.of(taskId);
    if (note == null) {
      return MigrationState.NONE;
    }
    var machine = machine(taskId);
    var departure = departures.get(note.jobId());
    var held = machine != null && machine.isHeld();
    return note.custody().given(held, departure != null && !departure.hasReleased());
  }

  private Action learn(String taskId, Event news, String jobId) throws IOException {
    return busy.exclusively(
        taskId,
        () -> {
          var migrationState = custody(taskId);
          var verdict = migrationState.on(news, jobId);
          var machine = machine(taskId);
          if (verdict == Action.KILL && migrationState.isIncoming()) {
            closeLanding(jobId);
            discard(taskId);
            stateFiles.remove(taskId, jobId);
          } else if (verdict == Action.KILL) {
            // The agent kills it, and so reports no end. The next phase would interrupt this
            // thread.
            MigrationStreams.start(() -> stopping(taskId));
          } else if (verdict == Action.CONTINUE && !migrationState.isIncoming()) {
            if (machine != null) {
              MirrorCommands.undo(machine);
            }
            stateFiles.remove(taskId, jobId);
          } else if (verdict == Action.CONTINUE && machine != null && !pauses.containsKey(jobId)) {
            parts.network().activate(taskId);
            machine.release();
            machine.resume();
            var landing = landings.get(jobId);
            pauses.put(jobId, landing == null ? Duration.ZERO : landing.pause());
          }
          return verdict;
        });
  }

  private void learnOrLog(String taskId, Event news, String jobId) {
    try {
      var _ = learn(taskId, news, jobId);
    } catch (IOException e) {
      LOG.warn("migration {} of task {}: {}", jobId, taskId, e.toString());
    }
  }

  private void discard(String taskId) throws IOException {
    parts.machines().remove(taskId);
    parts.network().detach(taskId);
  }

  private void closeLanding(String jobId) {
    var landing = landings.remove(jobId);
    if (landing != null) {
      landing.close();
    }
  }

  @Override
  public void retain(Set<String> jobIds) {
    pauses.keySet().retainAll(jobIds);
    placed.retainAll(jobIds);
    stateFiles
        .all()
        .forEach(
            (id, note) -> {
              if (note.custody().isUnordered(jobIds)) {
                MigrationStreams.start(() -> learnOrLog(id, Event.UNORDERED, note.jobId()));
              }
            });
  }

  @Override
  public void undo(VolumeJob job) throws IOException {
    var _ = learn(job.getTaskId(), Event.FAILED, job.getId());
  }

  // ---- The source

  @Override
  public VolumeCopier.Serving serve(VolumeOrder order, Path volumes)
      throws IOException, InterruptedException {
    var job = order.getJob();
    var id = job.getTaskId();
    if (!MigrationState.canBeginSending(job) || recovered.contains(job.getId())) {
      throw new IOException(RESTARTED);
    }
    // The order that undoes an earlier job may have come together with this one.
    for (var left = PATIENCE.dividedBy(POLL); left > 0 && stateFiles.of(id) != null; left--) {
      pause();
    }
    var port = parts.transfers().serveMachines(this::serve);
    var departure =
        busy.exclusively(
            id,
            () -> {
              var machine = machine(id);
              if (machine == null || !parts.machines().has(id)) {
                throw new IOException("the machine does not run");
              } else if (stateFiles.of(id) != null) {
                throw new IOException(
                    "an earlier migration of the machine has not ended on this node");
              }
              var made = new MigrationSource(parts, job, machine, volumes);
              stateFiles.put(
                  id, new StateFile(Stage.SENDING, job.getId(), order.getTargetDataAddr()));
              return made;
            });
    departures.put(job.getId(), departure);
    return new VolumeCopier.Serving() {
      @Override
      public int port() {
        return port;
      }

      @Override
      public void close() {
        departure.close();
        learnOrLog(id, Event.INTERRUPTED, job.getId());
        departures.remove(job.getId());
      }
    };
  }

  private void serve(String nodeId, VolumeRequest request, TransferStream link) throws IOException {
    var departure = departures.get(request.getJobId());
    if (departure == null || !departure.job.getTargetNodeId().equals(nodeId)) {
      link.end("it has no order to send this machine to this node");
    } else {
      departure.serve(request, link);
    }
  }

  @Override
  public void mirror(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    Objects.requireNonNull(departures.get(job.getId())).mirror(progress);
  }

  @Override
  public void handOver(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var departure = Objects.requireNonNull(departures.get(job.getId()));
    handOvers.incrementAndGet();
    try {
      departure.handOver(progress);
    } catch (IOException e) {
      // The guest need not wait for the leader, unless it may have left.
      departure.giveUp(String.valueOf(e.getMessage()));
      learnOrLog(job.getTaskId(), Event.INTERRUPTED, job.getId());
      throw e;
    }
  }

  @Override
  public Object awaitCalm(String taskId) throws InterruptedException {
    for (StateFile note;
        (note = stateFiles.of(taskId)) != null && machine(taskId) != null;
        pause()) {
      var departure = departures.get(note.jobId());
      if (custody(taskId).stage() != Stage.RELEASED
          && (departure == null || !departure.isFinishing())) {
        break;
      }
    }
    return handOvers.get();
  }

  @Override
  public synchronized void stopping(String taskId) {
    var note = stateFiles.of(taskId);
    try {
      if (note != null && custody(taskId).stage() == Stage.RELEASED) {
        parts.network().handOver(taskId, note.jobId(), note.peer());
      }
    } catch (IOException e) {
      LOG.warn("task {} loses its connections through this node: {}", taskId, e.getMessage());
    }
  }

  @Override
  public void leave(VolumeJob job) throws IOException, InterruptedException {
    var id = job.getTaskId();
    if (learn(id, Event.SWITCHED, job.getId()) == Action.KILL) {
      while (parts.assigned().test(id) && custody(id).jobId().equals(job.getId())) {
        pause();
      }
      stateFiles.remove(id, job.getId());
    }
  }

  // ---- The target

  @Override
  public void receive(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    var id = job.getTaskId();
    if (recovered.contains(job.getId())) {
      throw new IOException(RESTARTED);
    }
    while (parts.assigned().test(id) || custody(id).isIncoming()) {
      progress.accept(
          VolumeProgress.newBuilder().setActivity("removing the machine's former copy").build());
      pause();
    }
    var landing = new MigrationTarget(parts, order);
    landings.put(job.getId(), landing);
    busy.exclusively(
        id,
        () -> {
          stateFiles.put(id, new StateFile(Stage.WAITING, job.getId(), ""));
          try {
            landing.receive(staging, progress);
            return id;
          } catch (RuntimeRejection e) {
            throw new IOException(e.getMessage(), e);
          } catch (InterruptedException e) {
            throw new InterruptedIOException();
          }
        });
  }

  @Override
  public List<PortConfig> awaitGuest(VolumeJob job) throws IOException, InterruptedException {
    var landing = landings.get(job.getId());
    if (landing == null) {
      throw new IOException(RESTARTED);
    }
    var ports = landing.awaitGuest(parts.machines().machine(job.getTaskId()));
    stateFiles.put(job.getTaskId(), new StateFile(Stage.COMPLETE, job.getId(), ""));
    return ports;
  }

  @Override
  public void continueGuest(VolumeJob job) {
    learnOrLog(job.getTaskId(), Event.SWITCHED, job.getId());
  }

  @Override
  public RunningTask takeOver(Task task) throws IOException, InterruptedException {
    var id = task.getId();
    var jobId = task.getMigrationId();
    try {
      if (learn(id, Event.SWITCHED, jobId) == Action.CONTINUE) {
        while (!placed.contains(jobId) && custody(id).isIncoming()) {
          pause();
        }
      }
      return busy.exclusively(
          id,
          () -> {
            if (!custody(id).awaitsAgent(jobId)) {
              throw new IOException("the node no longer has the task");
            }
            try {
              var running = parts.machines().admit(id);
              stateFiles.remove(id, jobId);
              closeLanding(jobId);
              return running;
            } catch (RuntimeRejection e) {
              throw new IOException(e.getMessage(), e);
            }
          });
    } catch (IOException e) {
      pause();
      // The agent reports the task as ended, so nothing of it may run.
      learnOrLog(id, Event.UNORDERED, jobId);
      throw e;
    }
  }

  @Override
  public Duration moveIn(VolumeJob job) throws IOException, InterruptedException {
    placed.add(job.getId());
    var left = PATIENCE.dividedBy(POLL);
    for (; custody(job.getTaskId()).awaitsAgent(job.getId()); pause()) {
      if (parts.connected().getAsBoolean() && --left < 0) {
        // The managers have given the task up while this node was away.
        var _ = learn(job.getTaskId(), Event.UNORDERED, job.getId());
      }
    }
    return pauses.getOrDefault(job.getId(), Duration.ZERO);
  }

  private void pause() throws InterruptedException {
    LockSupport.parkNanos(POLL.toNanos());
    if (Thread.interrupted() || closed) {
      throw new InterruptedException();
    }
  }

  /// Removes the machines that wait here, because the node leaves its cluster or shuts down.
  public void removeIncoming() {
    stateFiles.all().forEach((id, note) -> learnOrLog(id, Event.UNORDERED, note.jobId()));
  }

  /// Ends the streams. The machines stay for the next daemon.
  @Override
  public void close() {
    closed = true;
    landings.values().forEach(MigrationTarget::close);
  }
}
