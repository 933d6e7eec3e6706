package dev.skein.worker.runtime.container;

import dev.skein.common.time.Wait;
import dev.skein.containerd.ProcessRequest;
import dev.skein.host.cgroup.Freezer;
import dev.skein.host.process.Signal;
import dev.skein.worker.containerd.ContainerdException;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.StartedTask;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.TaskSpecFile;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.runtime.log.TaskLog;
import dev.skein.worker.runtime.oci.MountSources;
import dev.skein.worker.runtime.oci.SecurityProfile;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A started container, and how its end becomes known: containerd is asked for it, and asked again
/// if it was away. The container does not need containerd to run.
final class ContainerTask extends StartedTask {

  private static final Logger LOG = LoggerFactory.getLogger(ContainerTask.class);
  private static final Duration MOUNTS_WAIT = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final String RESTARTED = "the node restarted while it ran";
  private static final String ENDED_UNWATCHED = "the container ended while the node was down";
  private static final String LOST =
      "containerd lost the container: its shim was killed, somebody removed it, or it ended while"
          + " containerd was down";

  private final ContainerdContainers engine;
  private final VolumeStore volumes;
  private final List<LogRelay> relays;
  private volatile boolean adopted;

  /// Whether containerd has shown the adopted container to this daemon.
  private volatile boolean found;

  /// @param pid the first process, or 0 if unknown
  ContainerTask(
      TaskSpec spec,
      long pid,
      TaskLog log,
      ContainerdContainers engine,
      RuntimeDependencies services,
      VolumeStore volumes)
      throws IOException {
    super(spec, pid, log, services);
    this.engine = engine;
    this.volumes = volumes;
    relays =
        Stream.of(LogStream.values())
            .map(stream -> new LogRelay(directory, log, stream))
            .filter(LogRelay::exists)
            .toList();
    if (!relays.isEmpty()) {
      log.markRelayed();
    }
  }

  /// The task's first process, as containerd knows it.
  ProcessRequest process() {
    return ProcessRequest.newBuilder().setContainerId(id()).build();
  }

  @Override
  protected void signal(Signal signal) throws IOException {
    engine.kill(process(), signal, false);
  }

  @Override
  protected void kill() throws IOException {
    engine.kill(process(), Signal.KILL, true);
  }

  @Override
  protected List<String> warnings() throws IOException {
    var warnings = super.warnings();
    var options = spec().container();
    if (options != null && runs()) {
      warnings.addAll(SecurityProfile.cutLimits(options.spec()));
    }
    return warnings;
  }

  /// Takes over a container of an earlier daemon, which may have died before it started it. Ends
  /// one with damaged files.
  static ContainerTask adopt(
      TaskDirectory directory,
      ContainerdContainers engine,
      RuntimeDependencies services,
      VolumeStore volumes)
      throws IOException {
    // The earlier daemon may have died during a backup, together with the freeze's guard.
    services.containment().freezer(directory.id()).ifPresent(Freezer::thaw);
    directory.mend();
    var spec = TaskSpec.of(directory.id(), List.of());
    var pid = 0L;
    var sameBoot = true;
    String damage = null;
    try {
      var file = TaskSpecFile.read(directory.spec());
      spec = file.spec();
      sameBoot = file.bootId().equals(services.bootId());
      pid = directory.started().map(started -> started.main().pid()).orElse(0L);
      // containerd still knows how the container ends.
      directory.renewExit();
    } catch (IOException e) {
      damage = String.valueOf(e.getMessage());
      LOG.warn("task {} can't be taken over and is ended: {}", directory.id(), damage);
    }
    var task = new ContainerTask(spec, pid, services.follow(spec), engine, services, volumes);
    if (sameBoot) {
      task.adopted = true;
      task.awaitAdoptedMounts();
      task.watch(damage);
    } else {
      task.endWithItsBoot(damage);
    }
    return task;
  }

  /// Ends a task of an earlier boot: nothing of it runs, whether or not containerd answers.
  ///
  /// @param damage why its files say nothing, or null
  private void endWithItsBoot(@Nullable String damage) throws IOException {
    volumes.hostPaths().endWritingAtBoot(id());
    services.logs().end(log);
    exit.complete(damage == null && directory.hasEnded() ? noted() : lost(RESTARTED));
  }

  /// Watches the container from now on.
  ///
  /// @param damage why it can't go on and is to be ended, or null
  void watch(@Nullable String damage) {
    relays.forEach(relay -> relay.watch(services));
    Thread.ofVirtual()
        .name("container-" + id())
        .start(() -> {
          while (!services.closed().get() && !ended(damage)) {
            Wait.pauseUninterruptibly(RETRY);
          }
        });
  }

  /// Waits only briefly, because a source may lie on a server that hangs.
  private void awaitAdoptedMounts() {
    try {
      Thread.ofPlatform().daemon().name("adopt-mounts").start(this::adoptMounts).join(MOUNTS_WAIT);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private void adoptMounts() {
    var options = spec().container();
    try {
      if (options != null && !directory.hasEnded()) {
        MountSources.adopt(volumes, id(), options.spec(), directory.startedAt());
      }
    } catch (IOException e) {
      LOG.warn("cannot note the writable mounts of task {}: {}", id(), e.getMessage());
    }
  }

  /// Waits for the end, tells it and removes the container; false if that has to be tried again.
  private boolean ended(@Nullable String damage) {
    try {
      var how = damage == null ? end() : lost(damage);
      if (services.closed().get()) {
        return false;
      }
      retire(how);
      volumes.hostPaths().endWriting(id()::equals);
      JoinedNamespaces.unmountShm(directory);
      relays.forEach(LogRelay::awaitEnd);
      services.logs().end(log);
      exit.complete(how);
      return true;
    } catch (IOException e) {
      if (!services.closed().get()) {
        LOG.warn("task {} is looked for again: {}", id(), e.getMessage());
      }
      return false;
    }
  }

  /// Afterwards nothing of the container runs, and all that it wrote has left the shim.
  private void retire(TaskExit how) throws IOException {
    if (how.lost()) {
      engine.retire(id());
      return;
    }
    engine.removeEnded(process());
    try {
      engine.retire(id());
    } catch (IOException e) {
      // containerd removes nothing while its disk is full, and the replacement must not wait.
      LOG.warn("the files of task {} stay until it is removed: {}", id(), e.getMessage());
    }
  }

  private TaskExit note(int code, boolean outOfMemory) {
    try {
      directory.noteExit(code, outOfMemory);
      return noted();
    } catch (IOException e) {
      // It may have filled the disk, and its end frees the space.
      LOG.warn("the exit code of task {} is not on the disk: {}", id(), e.getMessage());
      return exit(code, outOfMemory, services.clock().instant());
    }
  }

  private TaskExit end() throws IOException {
    if (!directory.hasEnded()) {
      try {
        if (adopted) {
          var isUnstarted = engine.isUnstarted(process());
          found = true;
          if (isUnstarted) {
            engine.start(process());
          }
        }
        return note(awaitCode(), oomKilled());
      } catch (ContainerdException e) {
        if (!e.isNotFound()) {
          throw e;
        }
        // Its processes may have outlived the shim.
        services.containment().killAll(id(), null, TaskRuntime.KILL_TIMEOUT);
        return lost(adopted && !found ? ENDED_UNWATCHED : LOST);
      }
    }
    return noted();
  }

  /// From 1.7 on, a starting containerd discards the containers that have ended, with their exit
  /// codes. So the shim is asked as soon as containerd is away.
  private int awaitCode() throws IOException {
    try {
      return engine.await(process(), null).getExitStatus();
    } catch (ContainerdException e) {
      if (!e.isUnknown() || services.closed().get()) {
        throw e;
      }
      var code = engine.awaitAtShim(process());
      if (code.isEmpty() || services.closed().get()) {
        throw e;
      }
      return code.getAsInt();
    }
  }

  private TaskExit lost(String reason) {
    return TaskExit.lost(reason, false, services.clock().instant());
  }

  private TaskExit noted() throws IOException {
    return exit(
        directory.exitCode().orElse(TaskExit.LOST_CODE),
        directory.endedOutOfMemory(),
        directory.exitedAt());
  }

  private TaskExit exit(int code, boolean outOfMemory, Instant at) {
    var ended = TaskExit.of(code, outOfMemory, at);
    var options = spec().container();
    return options != null && options.spec().getSystem() ? SystemContainer.explain(ended) : ended;
  }
}
