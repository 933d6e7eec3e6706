package dev.skein.worker.volume.restic;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.store.VolumeInventory;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;

/// The containers and VMs that use a backup's volumes.
record BackupTasks(ContainerRuntime containers, VmRuntime vms, VolumeJob job, InstantSource clock) {

  static final Duration COMMAND_LIMIT = Duration.ofHours(1);
  private static final int OUTPUT_BYTES_MAX = 600;

  VolumeFreezer freezer() {
    return new VolumeFreezer(containers, vms, job, clock);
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
            freezer()
                .find(id)
                .map(run -> run.spec().container())
                .map(it -> it.spec().getMountsList());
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
        .map(each ->
            "the backup does not cover the anonymous volume at %s: %s"
                .formatted(each.getKey(), each.getValue()))
        .toList();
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
    for (var container : freezer().running()) {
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
