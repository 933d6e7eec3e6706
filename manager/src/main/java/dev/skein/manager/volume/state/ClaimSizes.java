package dev.skein.manager.volume.state;

import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import java.util.ArrayList;
import java.util.function.Predicate;

/// The room that volume claims take in a node's record. Pure.
public final class ClaimSizes {
  /// Beyond this, the claims of removed services are evicted, and the node gets no new replica that
  /// needs a claim.
  public static final int BYTES_PER_NODE = 64 << 10;

  /// Beyond this, new claims are dropped. The reserve is for claims that the scheduler can't
  /// refuse: the volumes that an image declares, and new mounts of the node's own replicas.
  public static final int BYTES_WITH_RESERVE = 2 * BYTES_PER_NODE;

  private ClaimSizes() {}

  /// Estimates the bytes of the claims that pin one replica; 0 if its spec has nothing that pins.
  public static int estimate(Service service, TaskSpec task, Predicate<DataMount> isShare) {
    if (service.getSpec().getVolumeRoaming() || service.hasOneOff()) {
      return 0;
    }
    var name = service.getSpec().getName();
    var sources = new ArrayList<String>();
    for (var mount : DataMount.of(task)) {
      if (AnonymousVolumes.isAnonymous(mount.spec())) {
        if (VolumeLocator.handsOn(service) && !mount.spec().getReadOnly()) {
          // The name has the same length for every target.
          sources.add(AnonymousVolumes.name(name + ".{{.Task.Slot}}", "/"));
        }
      } else if (pins(mount) && !isShare.test(mount)) {
        sources.add(mount.source());
      }
    }
    if (Vms.keepsDisks(service) && Vms.keptVolume(task.getContainerSpec()).isEmpty()) {
      sources.add(AnonymousVolumes.diskSource(name));
    }
    return sources.stream().mapToInt(source -> size(name, source)).sum();
  }

  private static boolean pins(DataMount mount) {
    return mount.storage() == DataMount.Storage.NODE_VOLUME
        || (mount.storage() == DataMount.Storage.HOST_PATH && mount.isWrittenAndLasting());
  }

  private static int size(String service, String source) {
    var claim = VolumeClaim.newBuilder().setService(service).setVolume(source);
    return claim.addSlots(VolumeLocator.SLOT_MAX).build().getSerializedSize();
  }
}
