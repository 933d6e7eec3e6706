package dev.skein.worker.vm.migrate;

import dev.skein.common.time.Wait;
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
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.vm.RunningVm;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.vm.migrate.MigrationStateFiles.StateFile;
import dev.skein.worker.volume.job.MigrationState;
import dev.skein.worker.volume.job.MigrationState.Action;
import dev.skein.worker.volume.job.MigrationState.Event;
import dev.skein.worker.volume.job.MigrationState.Stage;
import dev.skein.worker.volume.job.VmMigrator;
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
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Carries out a node's part in migrations, and the actions of [MigrationState]. It has no thread
/// while nothing migrates. Thread-safe.
public final class QemuMigrator implements VmMigrator, MigrationTracker, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(QemuMigrator.class);

  /// QEMU's defaults: five rounds, with growing pauses in milliseconds.
  private static final Map<String, Integer> ANNOUNCEMENTS =
      Map.of("rounds", 5, "initial", 50, "step", 100, "max", 550);

  private static final Duration POLL = Duration.ofMillis(10);

  /// A node waits this long for a message that the leader has sent along with an order.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final String RESTARTED = "the daemon has restarted";

  /// The dependencies of a migration.
  ///
  /// @param assigned whether the agent has the task with this id
  /// @param connected whether the node has a session with the leader
  public record Parts(
      VmRuntime vms,
      TaskNetwork network,
      NodeTransfers transfers,
      String hostname,
      InstantSource clock,
      Predicate<String> assigned,
      BooleanSupplier connected) {}

  private final Parts parts;
  private final MigrationStateFiles stateFiles;
  private final KeyedLock busy = new KeyedLock();
  private final AtomicLong handOvers = new AtomicLong();

  // The keys of these maps are the jobs' ids.
  private final Map<String, MigrationSource> sources = new ConcurrentHashMap<>();
  private final Map<String, MigrationTarget> targets = new ConcurrentHashMap<>();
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

  /// Recovers the migrations of an earlier daemon. Call this after the runtime's adoption, and
  /// before the networks and the agent start.
  public void recover() throws IOException {
    stateFiles.load();
    for (var vm : parts.vms().arriving()) {
      if (stateFiles.of(vm.id()) == null) {
        discard(vm.id());
      }
    }
    for (var entry : stateFiles.all().entrySet()) {
      var id = entry.getKey();
      recovered.add(entry.getValue().jobId());
      if (custody(id).isIncoming() && parts.vms().has(id)) {
        // The daemon ended just after the agent had got the task.
        stateFiles.remove(id, entry.getValue().jobId());
      }
      learnOrLog(id, Event.INTERRUPTED, entry.getValue().jobId());
      var vm = vm(id);
      if (custody(id).isIncoming() && vm != null) {
        var assigned = AssignedTask.parseFrom(vm.spec().metadata());
        parts.network().setFirewallPolicy(id, assigned.getFirewall());
        parts.network().adopt(id, assigned.getTask().getStatus().getPortsList());
      }
    }
  }

  private @Nullable RunningVm vm(String taskId) {
    try {
      var vm = parts.vms().vm(taskId);
      return vm.runs() ? vm : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private MigrationState custody(String taskId) {
    var note = stateFiles.of(taskId);
    if (note == null) {
      return MigrationState.NONE;
    }
    var vm = vm(taskId);
    var source = sources.get(note.jobId());
    var held = vm != null && vm.isHeld();
    return note.custody().given(held, source != null && !source.hasReleased());
  }

  private Action learn(String taskId, Event news, String jobId) throws IOException {
    return busy.exclusively(
        taskId,
        () -> {
          var migrationState = custody(taskId);
          var verdict = migrationState.on(news, jobId);
          var vm = vm(taskId);
          if (verdict == Action.KILL && migrationState.isIncoming()) {
            closeLanding(jobId);
            discard(taskId);
            stateFiles.remove(taskId, jobId);
          } else if (verdict == Action.KILL) {
            // The agent kills the VM, and so reports no end. The next phase would interrupt this
            // thread.
            MigrationStreams.start(() -> stopping(taskId));
          } else if (verdict == Action.CONTINUE && !migrationState.isIncoming()) {
            if (vm != null) {
              MirrorCommands.undo(vm);
            }
            stateFiles.remove(taskId, jobId);
          } else if (verdict == Action.CONTINUE && vm != null && !pauses.containsKey(jobId)) {
            parts.network().activate(taskId);
            vm.release();
            vm.resume();
            var target = targets.get(jobId);
            pauses.put(jobId, target == null ? Duration.ZERO : target.pause());
            // QEMU's own announcements came before the switch, when no frame reached a LAN.
            vm.qmp().execute("announce-self", ANNOUNCEMENTS);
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
    parts.vms().remove(taskId);
    parts.network().detach(taskId);
    parts.network().forgetFirewallPolicy(taskId);
  }

  private void closeLanding(String jobId) {
    var target = targets.remove(jobId);
    if (target != null) {
      target.close();
    }
  }

  @Override
  public void retain(Set<String> jobIds) {
    pauses.keySet().retainAll(jobIds);
    placed.retainAll(jobIds);
    stateFiles
        .all()
        .forEach((id, note) -> {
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
    var source =
        busy.exclusively(
            id,
            () -> {
              var vm = vm(id);
              if (vm == null || !parts.vms().has(id)) {
                throw new IOException("the machine does not run");
              } else if (stateFiles.of(id) != null) {
                throw new IOException(
                    "an earlier migration of the machine has not ended on this node");
              }
              var made = new MigrationSource(parts, job, vm, volumes);
              stateFiles.put(
                  id, new StateFile(Stage.SENDING, job.getId(), order.getTargetDataAddr()));
              return made;
            });
    sources.put(job.getId(), source);
    return new VolumeCopier.Serving() {
      @Override
      public int port() {
        return port;
      }

      @Override
      public void close() {
        source.close();
        learnOrLog(id, Event.INTERRUPTED, job.getId());
        sources.remove(job.getId());
      }
    };
  }

  private void serve(String nodeId, VolumeRequest request, TransferStream link) throws IOException {
    var source = sources.get(request.getJobId());
    if (source == null || !source.job.getTargetNodeId().equals(nodeId)) {
      link.end("it has no order to send this machine to this node");
    } else {
      source.serve(request, link);
    }
  }

  @Override
  public void mirror(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    Objects.requireNonNull(sources.get(job.getId())).mirror(progress);
  }

  @Override
  public void handOver(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var source = Objects.requireNonNull(sources.get(job.getId()));
    handOvers.incrementAndGet();
    try {
      source.handOver(progress);
    } catch (IOException e) {
      // The guest need not wait for the leader, unless it may have left.
      source.giveUp(String.valueOf(e.getMessage()));
      learnOrLog(job.getTaskId(), Event.INTERRUPTED, job.getId());
      throw e;
    }
  }

  @Override
  public Object awaitCalm(String taskId) throws InterruptedException {
    for (StateFile note; (note = stateFiles.of(taskId)) != null && vm(taskId) != null; pause()) {
      var source = sources.get(note.jobId());
      if (custody(taskId).stage() != Stage.RELEASED && (source == null || !source.isFinishing())) {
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
    var target = new MigrationTarget(parts, order);
    targets.put(job.getId(), target);
    busy.exclusively(
        id,
        () -> {
          stateFiles.put(id, new StateFile(Stage.WAITING, job.getId(), ""));
          try {
            target.receive(staging, progress);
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
    var target = targets.get(job.getId());
    if (target == null) {
      throw new IOException(RESTARTED);
    }
    var ports = target.awaitGuest(parts.vms().vm(job.getTaskId()));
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
              var running = parts.vms().admit(id);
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
    Wait.sleep(POLL);
    if (closed) {
      throw new InterruptedException();
    }
  }

  /// Removes the VMs that wait here, because the node leaves its cluster or shuts down.
  public void removeIncoming() {
    stateFiles.all().forEach((id, note) -> learnOrLog(id, Event.UNORDERED, note.jobId()));
  }

  /// Ends the streams. The VMs stay for the next daemon.
  @Override
  public void close() {
    closed = true;
    targets.values().forEach(MigrationTarget::close);
  }
}
