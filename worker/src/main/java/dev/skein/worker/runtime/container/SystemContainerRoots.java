package dev.skein.worker.runtime.container;

import dev.skein.containerd.Mount;
import dev.skein.host.file.PrivateMount;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.TaskSpecFile;
import dev.skein.worker.volume.store.BaseImageRecord;
import dev.skein.worker.volume.store.DiscardedDisks;
import dev.skein.worker.volume.store.HostPaths;
import dev.skein.worker.volume.store.StagedMounts;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// The writable roots of system containers. A kept root is a volume whose `_data` is the upper
/// directory of the container's overlayfs. The container can't put a link there. Any other root is
/// set aside when its task ends. Thread-safe; calls block.
record SystemContainerRoots(
    ContainerdContainers engine,
    VolumeStore volumes,
    RuntimeDependencies services,
    Map<String, ContainerTask> tasks) {

  /// Takes the volume of a task's kept root, if it has one.
  void prepare(TaskSpec spec, UnpackedImage image) throws IOException, RuntimeRejection {
    for (var mount : OciSpec.container(spec).getMountsList()) {
      if (Vms.isKept(mount)) {
        var request =
            CreateVolumeRequest.newBuilder()
                .setName(mount.getSource())
                .putAllLabels(mount.getVolumeOptions().getLabelsMap());
        if (volumes.acquire(request.build(), spec.id(), mount.getTarget()).getOptionsCount() > 0) {
          throw new RuntimeRejection(
              "volume %s has driver options, so it can't hold a root".formatted(mount.getSource()));
        }
        check(mount.getSource(), volumes.roots().locate(mount.getSource()).resolve("_data"), image);
      }
    }
  }

  private void check(String volume, Path data, UnpackedImage image)
      throws IOException, RuntimeRejection {
    var base = BaseImageRecord.of(data);
    if (base == null && !volumes.disks().isEmpty(volume)) {
      throw new RuntimeRejection(
          "volume %s has files, but is no kept root: use another volume".formatted(volume));
    }
    if (base != null && !base.files().equals(image.snapshot())) {
      throw new RuntimeRejection(base.conflict(volume, image.name()));
    }
  }

  /// The root of a container that starts now: its files, with the volume as their highest layer.
  List<Mount> mounts(TaskSpec spec, UnpackedImage image, List<Mount> files, StagedMounts staged)
      throws IOException, RuntimeRejection {
    var volume = Vms.keptVolume(OciSpec.container(spec));
    if (volume.isEmpty()) {
      if (OciSpec.container(spec).getSystem()) {
        volumes.disksChanged();
      }
      return files;
    }
    for (var other : volumes.users(volume)) {
      var task = tasks.get(other);
      if (!other.equals(spec.id())
          && (volumes.isStarting(other) || (task != null && task.runs()))) {
        throw new RuntimeRejection(
            "volume %s is in use by %s, which runs: a kept root can't be shared"
                .formatted(volume, other));
      }
    }
    if (volumes.disks().isEmpty(volume)) {
      setAsidePredecessors(spec);
      var _ = volumes.disks().adoptDefault(spec.metadata(), volume, image.snapshot());
      volumes.disks().adopt(spec.metadata(), volume, image.snapshot());
    }
    var data = upperDirectory(volume, staged);
    check(volume, data, image);
    new BaseImageRecord(image.name(), image.snapshot()).mark(data);
    volumes.disksChanged();
    var root = files.getFirst().toBuilder().clearOptions();
    files.getFirst().getOptionsList().stream()
        .filter(option -> !option.startsWith("upperdir=") && !option.startsWith("workdir="))
        .forEach(root::addOptions);
    var work = Files.createDirectories(data.resolveSibling("work"));
    return List.of(root.addOptions("upperdir=" + data).addOptions("workdir=" + work).build());
  }

  /// overlayfs needs `_data` and `work` in one mount, so a second disk's volume is staged whole.
  private Path upperDirectory(String volume, StagedMounts staged) throws IOException {
    var directory = volumes.roots().locate(volume);
    var data = directory.resolve("_data");
    var isAdminsLink = !volumes.roots().locateData(volume).equals(data);
    if (isAdminsLink || volumes.hostPaths().isFixed(directory)) {
      return data;
    }
    try (var pinned = HostPaths.pin(directory)) {
      var point = staged.stage(pinned, volume);
      PrivateMount.stopFollowing(point);
      return point.resolve("_data");
    }
  }

  /// A task that has ended with the node's boot, or on a full disk, still has its root.
  private void setAsidePredecessors(TaskSpec spec) throws IOException, RuntimeRejection {
    for (var task : tasks.values()) {
      if (DiscardedDisks.isSameReplica(spec.metadata(), task.spec().metadata())) {
        if (task.runs()) {
          throw new RuntimeRejection(
              "task %s still runs on the root that is to be kept".formatted(task.id()));
        }
        setAside(task.id());
      }
    }
  }

  /// Keeps the root of an ended system container as an old copy. Does nothing for other tasks.
  void setAside(String id) throws IOException {
    var directory = services.directory(id);
    TaskSpec spec;
    try {
      spec = TaskSpecFile.read(directory.spec()).spec();
    } catch (IOException e) {
      if (e instanceof FileSystemException && !(e instanceof NoSuchFileException)) {
        // The file may be readable again later, so the root must stay.
        throw e;
      }
      // It is a machine or a leftover.
      return;
    }
    var container = OciSpec.container(spec);
    if (!container.getSystem() || Vms.keepsRoot(container) || directory.isSilent()) {
      return;
    }
    synchronized (volumes.disks()) {
      volumes.disks().complete(id);
      if (engine.snapshots().contains(id)) {
        var upper = ContainerUser.layers(engine.files(id)).getFirst();
        if (Files.exists(upper)) {
          engine.base(id, container.getImage()).mark(upper);
          volumes.disks().keep(id, spec.metadata(), directory.startedAt(), upper);
        }
      }
    }
  }
}
