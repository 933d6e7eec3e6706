package dev.skein.worker.volume.restic;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.Freezer;
import dev.skein.model.GoDuration;
import dev.skein.model.UserText;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.store.VolumeInventory;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;

/// The containers and VMs that use a job's volumes. They come from the node's own records,
/// because the leader knows neither one-off containers nor a task that has just started.
record VolumeFreezer(
    ContainerRuntime containers, VmRuntime vms, VolumeJob job, InstantSource clock) {

  static final Duration COMMAND_LIMIT = Duration.ofHours(1);
  private static final int OUTPUT_BYTES_MAX = 600;

  /// The volumes may have changed during a freeze. Another one may succeed.
  static final class TaskChangedException extends IOException {
    private static final long serialVersionUID = 1;

    TaskChangedException() {
      super("a container with the volume started or stopped during the freeze, or did not freeze");
    }
  }

  /// The work did not end within the time for which tasks may be frozen or stopped.
  static final class PauseTimeoutException extends IOException {
    private static final long serialVersionUID = 1;

    PauseTimeoutException(String released, Duration limit) {
      super(
          "the tasks were %s after the limit of %s, before the changed files were read: raise --backup-pause-limit, or use the consistency command"
              .formatted(released, GoDuration.format(limit.toNanos())));
    }
  }

  /// Work that runs while the containers are frozen.
  interface Frozen {
    /// Does the work. The watch throws if the containers are no longer frozen.
    void run(ResticProcess.Watch watch) throws IOException, InterruptedException;
  }

  /// Throws [TaskChangedException] unless nothing could write to the volumes during all of the
  /// work.
  void whileFrozen(Duration limit, Frozen work) throws IOException, InterruptedException {
    var freezes = new CopyOnWriteArrayList<Freezer.Freeze>();
    // The timer thaws the containers even if the work hangs.
    var over =
        new CompletableFuture<Boolean>()
            .completeOnTimeout(true, limit.toMillis(), TimeUnit.MILLISECONDS);
    var _ = over.thenRun(() -> thaw(freezes));
    try {
      var before = starts();
      for (var container : running()) {
        var id = container.id();
        freezes.add(vms.has(id) ? vms.freeze(id, limit) : containers.freeze(id, limit));
        if (over.isDone()) {
          throw new PauseTimeoutException("thawed", limit);
        }
      }
      for (var freeze : freezes) {
        if (!freeze.settle()) {
          throw over.isDone()
              ? new PauseTimeoutException("thawed", limit)
              : new TaskChangedException();
        }
      }
      ResticProcess.Watch watch =
          _ -> {
            var holds = starts().equals(before);
            for (var freeze : freezes) {
              holds &= freeze.holds();
            }
            if (over.isDone() && !freezes.isEmpty()) {
              throw new PauseTimeoutException("thawed", limit);
            } else if (!holds) {
              throw new TaskChangedException();
            }
          };
      work.run(watch);
      watch.tick(0);
    } finally {
      over.cancel(false);
      thaw(freezes);
    }
  }

  /// Names the guests that had not written their caches at the last freeze.
  List<String> unflushed() throws IOException {
    var warnings = new ArrayList<String>();
    for (var name : job.getVolumesList()) {
      for (var id : containers.volumes().users(name)) {
        var why = vms.runs(id) ? vms.unflushed(id) : "";
        if (!why.isEmpty()) {
          warnings.add(
              "the backup holds the machine's disk in %s as after a power failure: %s"
                  .formatted(name, why));
        }
      }
    }
    return warnings;
  }

  /// Names the anonymous volumes with data that the job lacks: those that end with their tasks, and
  /// those whose first data the leader had not yet heard of.
  List<String> uncovered() throws IOException {
    var advice = new TreeMap<String, String>();
    for (var name : job.getVolumesList()) {
      for (var id : containers.volumes().users(name)) {
        var mounts =
            find(id).map(run -> run.spec().container()).map(it -> it.spec().getMountsList());
        for (var mount : mounts.orElse(List.of())) {
          if (VolumeInventory.hasOwnData(containers.volumes(), id, mount.getTarget())) {
            advice.put(mount.getTarget(), "mount a named volume there");
          }
        }
        for (var handedOn : VolumeInventory.handedOn(containers.volumes(), id).entrySet()) {
          if (!job.getVolumesList().contains(handedOn.getKey())) {
            advice.put(handedOn.getValue(), "its first data is new, so back up again in a minute");
          }
        }
      }
    }
    return advice.entrySet().stream()
        .map(
            each ->
                "the backup does not cover the anonymous volume at %s: %s"
                    .formatted(each.getKey(), each.getValue()))
        .toList();
  }

  private static void thaw(List<Freezer.Freeze> freezes) {
    freezes.forEach(Freezer.Freeze::close);
  }

  /// Returns a value that changes when a container gets one of the volumes, or starts with it.
  private Map<String, Object> starts() throws IOException {
    var starts = new HashMap<String, Object>();
    for (var name : job.getVolumesList()) {
      var users = containers.volumes().directory().resolve(name).resolve("users");
      starts.put("/" + name, Files.exists(users) ? Files.getLastModifiedTime(users) : "");
      for (var id : containers.volumes().users(name)) {
        // A container has processes a moment before the runtime lists it.
        var started = find(id).map(RunningTask::startedAt);
        starts.put(id, List.of(started, containers.access().processes(id).isEmpty()));
      }
    }
    return starts;
  }

  /// A VM's guest runs only once its runtime lists it.
  private Optional<RunningTask> find(String id) throws IOException {
    return vms.has(id) ? Optional.of(vms.vm(id).sharedView()) : containers.access().find(id);
  }

  private List<RunningTask> running() throws IOException {
    var running = new HashMap<String, RunningTask>();
    for (var name : job.getVolumesList()) {
      for (var id : containers.volumes().users(name)) {
        var container = find(id).filter(found -> !found.exit().isDone());
        if (container.isPresent()) {
          running.put(id, container.get());
        } else if (!containers.access().processes(id).isEmpty()) {
          throw new TaskChangedException();
        }
      }
    }
    return List.copyOf(running.values());
  }

  /// Runs the job's command in one task, as that task's user.
  void runCommand(Duration limit) throws IOException, InterruptedException {
    var words = job.getBackup().getCommandList();
    var run =
        ExecRun.newBuilder()
            .setId("backup-" + job.getId() + "-" + clock.millis())
            .setTarget(commandTask())
            .setConfig(ExecConfig.newBuilder().addAllCmd(words));
    var tail = new AtomicReference<>(ByteString.EMPTY);
    var threads = Executors.newVirtualThreadPerTaskExecutor();
    String failure;
    try (var command = (vms.has(run.getTarget()) ? vms : containers).exec(run.build())) {
      for (var pipe : command.outputs()) {
        var _ = threads.submit(() -> keepEnd(pipe, tail));
      }
      int code = threads.submit(command::await).get(limit.toMillis(), TimeUnit.MILLISECONDS);
      if (code == 0) {
        return;
      }
      threads.shutdown();
      var _ = threads.awaitTermination(3, TimeUnit.SECONDS);
      failure = "has ended with exit code " + code;
    } catch (TimeoutException e) {
      failure = "was killed after " + GoDuration.format(limit.toNanos());
    } catch (IOException | ExecutionException | RuntimeRejection e) {
      failure = "could not run: " + e.getMessage();
    } finally {
      threads.shutdownNow();
    }
    var said = UserText.oneLine(tail.get().toString(UTF_8).strip());
    throw new IOException("the backup's command " + failure + (said.isEmpty() ? "" : ": " + said));
  }

  private String commandTask() throws IOException {
    var wanted = job.getBackupService();
    for (var container : running()) {
      if (!ContainerAccess.isOneOff(container.id())
          && (wanted.isEmpty()
              || AssignedTask.parseFrom(container.spec().metadata())
                  .getServiceName()
                  .equals(wanted))) {
        return container.id();
      }
    }
    throw new IOException(
        "the backup's command can't run: no task%s runs with the volume"
            .formatted(wanted.isEmpty() ? "" : " of " + wanted));
  }

  private static ExecProcess.Output keepEnd(
      ExecProcess.Output pipe, AtomicReference<ByteString> tail)
      throws IOException, InterruptedException {
    for (var next = pipe.read(); next != null; next = pipe.read()) {
      tail.accumulateAndGet(
          next,
          (old, more) ->
              old.concat(more).substring(Math.max(0, old.size() + more.size() - OUTPUT_BYTES_MAX)));
    }
    return pipe;
  }
}
