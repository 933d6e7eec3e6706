package dev.skein.worker.volume.freeze;

import dev.skein.common.time.GoDuration;
import dev.skein.host.cgroup.Freezer;
import dev.skein.model.volume.NodePaths;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.Frozen;
import dev.skein.worker.volume.Watch;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Freezes the containers and VMs that use a job's volumes. They come from the node's own records,
/// because the leader knows neither one-off containers nor a task that has just started.
public record VolumeFreezer(
    ContainerRuntime containers, VmRuntime vms, VolumeJob job, InstantSource clock) {

  /// The volumes may have changed during a freeze. Another one may succeed.
  public static final class TaskChangedException extends IOException {
    private static final long serialVersionUID = 1;

    TaskChangedException() {
      super("a container with the volume started or stopped during the freeze, or did not freeze");
    }
  }

  /// The work did not end within the time for which tasks may be frozen or stopped.
  public static final class PauseTimeoutException extends IOException {
    private static final long serialVersionUID = 1;

    public PauseTimeoutException(String released, Duration limit) {
      super(
          "the tasks were %s after the limit of %s, before the changed files were read: raise --backup-pause-limit, or use the consistency command"
              .formatted(released, GoDuration.format(limit.toNanos())));
    }
  }

  /// Throws [TaskChangedException] unless nothing could write to the volumes during all of the
  /// work. First waits for the freezes of other jobs, which have limits of their own.
  ///
  /// @return the time from the first freeze to the last thaw
  public Duration whileFrozen(Duration limit, Frozen work)
      throws IOException, InterruptedException {
    var guard = containers.volumes().guard();
    guard.beginFreeze(job.getVolumesList());
    try {
      var since = freezeFor(limit, work);
      return since == null ? Duration.ZERO : Duration.between(since, clock.instant());
    } finally {
      guard.endFreeze(job.getVolumesList());
    }
  }

  /// Returns when the first container was frozen; null if none runs.
  private @Nullable Instant freezeFor(Duration limit, Frozen work)
      throws IOException, InterruptedException {
    var freezes = new CopyOnWriteArrayList<Freezer.Freeze>();
    // The timer thaws the containers even if the work hangs.
    var over =
        new CompletableFuture<Boolean>()
            .completeOnTimeout(true, limit.toMillis(), TimeUnit.MILLISECONDS);
    var _ = over.thenRun(() -> thaw(freezes));
    try {
      var before = starts();
      for (var container : running()) {
        freezes.add(prepare(container.id(), limit));
        if (over.isDone()) {
          throw new PauseTimeoutException("thawed", limit);
        }
      }
      var since = freezes.isEmpty() ? null : clock.instant();
      for (var freeze : freezes) {
        freeze.start();
      }
      for (var freeze : freezes) {
        if (!freeze.settle()) {
          throw over.isDone()
              ? new PauseTimeoutException("thawed", limit)
              : new TaskChangedException();
        }
      }
      Watch watch =
          () -> {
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
      watch.tick();
      return since;
    } finally {
      over.cancel(false);
      thaw(freezes);
    }
  }

  /// Only a backup lets a guest freeze its file systems. That takes seconds and writes to the disk,
  /// so the next round of a standby would never find it unchanged.
  private Freezer.Freeze prepare(String id, Duration limit) throws IOException {
    if (!vms.has(id)) {
      return containers.prepareFreeze(id, limit);
    }
    var isRound = !StandbySettings.standbyId(job).isEmpty();
    return isRound ? vms.processes().prepareFreeze(id, limit) : vms.freeze(id, limit);
  }

  private static void thaw(List<Freezer.Freeze> freezes) {
    freezes.forEach(Freezer.Freeze::close);
  }

  /// Returns a value that changes when a container gets one of the volumes or starts with it, and
  /// when `skein cp` writes to one.
  private Map<String, Object> starts() throws IOException {
    var starts = new HashMap<String, Object>();
    for (var name : job.getVolumesList()) {
      var users = containers.volumes().directory().resolve(name).resolve("users");
      starts.put("/" + name, Files.exists(users) ? Files.getLastModifiedTime(users) : "");
      starts.put("cp/" + name, containers.volumes().guard().copyMark(name));
      for (var id : users(name)) {
        // A container has processes a moment before the runtime lists it.
        var started = find(id).map(RunningTask::startedAt);
        starts.put(id, List.of(started, containers.access().processes(id).isEmpty()));
      }
    }
    return starts;
  }

  /// Returns the containers and VMs that have a volume, or that may write to a path of a backup.
  private List<String> users(String name) throws IOException {
    var path = job.getOutsideOrDefault(name, "");
    return path.isEmpty()
        ? containers.volumes().users(name)
        : containers.access().all().stream()
            .filter(run ->
                NodePaths.writesTo(Objects.requireNonNull(run.spec().container()).spec(), path))
            .map(RunningTask::id)
            .toList();
  }

  /// A VM's guest runs only once its runtime lists it.
  public Optional<RunningTask> find(String id) throws IOException {
    return vms.has(id) ? Optional.of(vms.vm(id).sharedView()) : containers.access().find(id);
  }

  /// Returns the containers and VMs that run with one of the volumes.
  public List<RunningTask> running() throws IOException {
    var running = new HashMap<String, RunningTask>();
    for (var name : job.getVolumesList()) {
      for (var id : users(name)) {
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
}
