package dev.skein.worker.vm;

import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.MountSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// The volumes that are VMs' disks. A task holds its volumes until it is removed, as a container
/// does, but only one VM at a time may open a volume. Thread-safe.
final class DiskVolumes {
  private final VolumeStore store;

  /// The task whose QEMU has a volume open, or is about to, by the volume's name.
  private final Map<String, String> opened = new ConcurrentHashMap<>();

  DiskVolumes(VolumeStore store) {
    this.store = store;
  }

  VmDiskFiles.Place acquire(String taskId, MountSpec mount) throws IOException, RuntimeRejection {
    var request =
        CreateVolumeRequest.newBuilder()
            .setName(mount.getSource())
            .putAllLabels(mount.getVolumeOptions().getLabelsMap());
    var volume = store.acquire(request.build(), taskId, mount.getTarget());
    if (volume.getOptionsCount() > 0) {
      throw new RuntimeRejection(
          "volume " + volume.getName() + " has driver options, so it can't hold a disk");
    }
    return new VmDiskFiles.Place(volume.getName(), Path.of(volume.getMountpoint()));
  }

  /// The place of a volume that a migration has not yet put into the store.
  static VmDiskFiles.Place staged(Path volumes, String taskId, MountSpec mount) throws IOException {
    var name = VolumeStore.name(mount.getSource(), taskId, mount.getTarget());
    return new VmDiskFiles.Place(
        name, Files.createDirectories(volumes.resolve(name).resolve("_data")));
  }

  /// Runs short work on disks that no VM has open. VMs that start meanwhile wait for it.
  synchronized void whileClosed(List<String> volumes, DiskSnapshot.Work work)
      throws IOException, InterruptedException {
    if (volumes.stream().anyMatch(opened::containsKey)) {
      throw new IOException(
          "a machine has just opened the disks, or not yet closed them: try again later");
    }
    work.run();
  }

  synchronized void open(String taskId, Set<String> volumes) throws RuntimeRejection {
    for (var volume : volumes) {
      var other = opened.putIfAbsent(volume, taskId);
      if (other != null) {
        throw new RuntimeRejection(
            "volume %s is a disk of task %s, which runs: two machines can't share a disk"
                .formatted(volume, other));
      }
    }
  }

  void adopt(RunningVm vm) {
    vm.disks().forEach(disk -> opened.put(disk.volume(), vm.id()));
  }

  void close(String taskId) {
    opened.values().removeIf(taskId::equals);
  }
}
