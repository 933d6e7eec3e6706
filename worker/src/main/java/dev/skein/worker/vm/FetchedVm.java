package dev.skein.worker.vm;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskRuntime.Fetched;
import dev.skein.worker.runtime.TaskRuntime.Prepared;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.vm.guest.CloudInitDisk;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.util.Map;

/// A VM whose image is here. The VM either boots as a new task or arrives by a migration.
public final class FetchedVm implements Fetched {
  private final VmLifecycle lifecycle;
  private final VolumeStore store;
  private final DiskVolumes volumes;
  private final VmImages.Image image;
  private final VmSupport node;

  FetchedVm(
      VmLifecycle lifecycle,
      VolumeStore store,
      DiskVolumes volumes,
      VmImages.Image image,
      VmSupport node) {
    this.lifecycle = lifecycle;
    this.store = store;
    this.volumes = volumes;
    this.image = image;
    this.node = node;
  }

  @Override
  public Prepared prepare(TaskSpec spec) throws RuntimeRejection, IOException {
    var prepared = lifecycle.prepare(spec, image, node, mount -> volumes.acquire(spec.id(), mount));
    return new Prepared() {
      @Override
      public Guest complete(Guest asked, AssignedTask task) throws RuntimeRejection, IOException {
        try (var _ = store.start(spec.id())) {
          adoptDisk(prepared.root(), task.toByteString());
          return VmIdentities.complete(asked, prepared.identity(task, asked.getCardsList()));
        }
      }

      @Override
      public RunningTask start(StartResources given) throws RuntimeRejection, IOException {
        try (var _ = store.start(spec.id())) {
          var root = prepared.root();
          adoptDisk(root, given.metadata());
          var task = AssignedTask.parseFrom(given.metadata());
          var identity = prepared.identity(task, given.cards());
          var instance = EphemeralDisks.instance(root.directory());
          var seed = CloudInitDisk.of(spec, given, identity).image(instance);
          var vm = lifecycle.launch(spec.id(), prepared, given, Map.of(), seed, identity);
          store.disksChanged();
          return vm.view();
        }
      }
    };
  }

  /// Fills an empty kept disk with the last disk of the task's replica.
  private void adoptDisk(VmDiskFiles.Place root, ByteString metadata)
      throws IOException, RuntimeRejection {
    if (!root.volume().isEmpty() && store.disks().isEmpty(root.volume())) {
      lifecycle.retirePredecessors(metadata);
      var previous = store.disks().adoptDefault(metadata, root.volume(), image.snapshot());
      if (!previous.isEmpty()) {
        EphemeralDisks.keepInstance(root.directory(), CloudInitDisk.instanceOf(previous));
      }
      store.disks().adopt(metadata, root.volume(), image.snapshot());
    }
  }

  /// Starts a QEMU that waits for a migration, and is held. It is no task until [VmRuntime#admit].
  ///
  /// @param spec with the hardware that the VM has
  public RunningVm receive(TaskSpec spec, StartResources given, IncomingVm arrival)
      throws RuntimeRejection, IOException {
    var id = spec.id();
    var prepared =
        lifecycle.prepare(
            spec, image, node, mount -> DiskVolumes.staged(arrival.volumes(), id, mount));
    return lifecycle.receive(id, prepared, given, arrival);
  }
}
