package dev.skein.worker.vm;

import com.google.protobuf.ByteString;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.KeyedLock;
import dev.skein.host.process.Signal;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.volume.store.DiscardedDisks;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes a node's VMs from their preparation or adoption to their removal, and frees the disks and
/// images of the VMs that have ended. Thread-safe.
final class VmLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(VmLifecycle.class);

  private final VmTable table;
  private final VmImages images;
  private final VolumeStore store;
  private final DiskVolumes volumes;
  private final VmCheckpoints checkpoints;
  private final InstantSource clock;
  private final KeyedLock cleaning = new KeyedLock();

  VmLifecycle(
      VmTable table,
      VmImages images,
      VolumeStore store,
      DiskVolumes volumes,
      VmCheckpoints checkpoints,
      InstantSource clock) {
    this.table = table;
    this.images = images;
    this.store = store;
    this.volumes = volumes;
    this.checkpoints = checkpoints;
    this.clock = clock;
  }

  PreparedVm prepare(TaskSpec spec, VmImages.Image image, VmSupport node, PreparedVm.Volumes places)
      throws RuntimeRejection, IOException {
    var id = spec.id();
    if (table.started().containsKey(id)) {
      throw new RuntimeRejection("task " + id + " exists on this node already");
    }
    table.processes();
    // An earlier daemon may have prepared the task.
    remove(id);
    try {
      table.directory(id).create();
      return new PreparedVm(spec, table.directory(id), image, images.hold(id, image), node, places);
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      remove(id);
      throw e;
    }
  }

  RunningVm launch(
      String id,
      PreparedVm prepared,
      StartResources given,
      Map<String, Long> sizes,
      byte[] seed,
      VmIdentity identity)
      throws RuntimeRejection, IOException {
    var files = new VmDiskFiles(sizes);
    try {
      volumes.open(id, prepared.volumes());
      var vm = prepared.launch(table.processes(), given, files, seed, identity);
      table.started().put(id, vm);
      watch(vm);
      vm.awaitMonitor();
      vm.begin();
      if (!vm.isHeld()) {
        files.keepTpmState(prepared.root());
      }
      checkpoints.tidyLater(vm);
      return vm;
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      // The log stays, with QEMU's reason.
      if (table.processes().has(id)) {
        table.processes().stop(id, Signal.KILL, Duration.ZERO).join();
      }
      retire(id);
      throw e;
    } finally {
      // The files close last, because the script opens them by the numbers of their descriptors.
      files.close();
    }
  }

  /// A VM that has ended on a full disk still has its layers.
  void retirePredecessors(ByteString metadata) throws IOException, RuntimeRejection {
    for (var vm : table.started().values()) {
      if (DiscardedDisks.isSameReplica(metadata, vm.spec().metadata())) {
        if (vm.runs()) {
          throw new RuntimeRejection(
              "task %s still runs on the disk that is to be kept".formatted(vm.id()));
        }
        retire(vm.id());
      }
    }
  }

  private void watch(RunningVm vm) {
    vm.onEnd(() -> {
      try {
        retire(vm.id());
      } catch (IOException e) {
        LOG.warn("machine {} is cleaned up when it is removed: {}", vm.id(), e.getMessage());
      }
    });
  }

  /// Frees the resources of a running VM. Its volumes stay held until the VM is removed.
  private void retire(String id) throws IOException {
    volumes.close(id);
    cleaning.exclusively(
        id,
        () -> {
          if (Files.exists(table.directory(id).path())) {
            var vm = table.started().get(id);
            if (vm != null) {
              new EphemeralDisks(store.disks(), images).setAside(vm, table.directory(id));
            }
            table.directory(id).retire();
            images.release(id);
          }
          return id;
        });
  }

  /// Launches a VM that waits for its migration.
  RunningVm receive(String id, PreparedVm prepared, StartResources given, IncomingVm arrival)
      throws RuntimeRejection, IOException {
    Files.createFile(table.directory(id).hold());
    Files.createFile(table.directory(id).arriving());
    try {
      return launch(id, prepared, given, arrival.bytes(), arrival.seed(), arrival.identity());
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      remove(id);
      throw e;
    }
  }

  /// Makes a task of a received VM.
  RunningTask admit(String taskId) throws IOException, RuntimeRejection {
    var vm = table.vm(taskId);
    var options = vm.spec().container();
    for (var mount : options == null ? List.<MountSpec>of() : Discs.others(options.spec())) {
      volumes.acquire(taskId, mount);
    }
    Files.deleteIfExists(table.directory(taskId).arriving());
    return vm.view();
  }

  /// Takes over the VMs of an earlier daemon, and returns the VMs that are tasks.
  Map<String, RunningTask> adopt() throws IOException {
    var found = new HashMap<String, RunningTask>();
    if (!table.wasUsed()) {
      return found;
    }
    for (var process : table.processes().adopt().values()) {
      var id = process.id();
      var vm = RunningVm.adopt(table.directory(id), process, table.processes());
      table.started().put(id, vm);
      if (vm.runs()) {
        volumes.adopt(vm);
        if (table.has(id)) {
          VmIdentityFile.adopt(vm, store, table.directory(id));
        }
        vm.attendLater();
        vm.fileSystems(clock).thawLater();
        checkpoints.adopt(vm);
      }
      watch(vm);
      if (table.has(id)) {
        found.put(id, vm.view());
      }
    }
    for (var id : table.directories()) {
      try {
        if (!table.started().containsKey(id)) {
          remove(id);
        }
      } catch (IOException e) {
        LOG.warn("machine {} was never started and can't be removed yet: {}", id, e.getMessage());
      }
    }
    return found;
  }

  void remove(String taskId) throws IOException {
    var present = table.supervisor();
    if (present == null) {
      return;
    }
    present.remove(taskId);
    var vm = table.started().get(taskId);
    if (vm != null) {
      // Its clean-up must not hit a VM of the same id that migrates back.
      vm.view().exit().join();
    }
    retire(taskId);
    store.release(taskId::equals);
    FileTree.delete(table.directory(taskId).path());
    table.started().remove(taskId);
  }
}
