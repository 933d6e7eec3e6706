package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.NodeShares;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NetworkFileSystemsTest {
  private static final NodeShares MOUNTED =
      NetworkFileSystems.parse(
          """
          nas:/boot/w1 / nfs4 rw 0 0
          nas:/export /mnt/nas nfs4 rw,addr=192.0.2.1 0 0
          /dev/sdb1 /mnt/nas/scratch ext4 rw 0 0
          /dev/sdc1 /mnt/nas2 ext4 rw 0 0
          //nas/files /mnt/my\\040files cifs rw 0 0
          localhost:/gv0 /mnt/gluster fuse.glusterfs rw 0 0
          mergerfs /mnt/pool fuse.mergerfs rw 0 0
          nas:/old /mnt/hidden nfs rw 0 0
          tmpfs /mnt/hidden tmpfs rw 0 0
          systemd-1 /mnt/idle autofs rw 0 0
          systemd-1 /mnt/usb autofs rw 0 0
          """,
          """
          # nas:/usb /mnt/usb nfs defaults 0 0
          nas:/idle\t/mnt/idle/  nfs  x-systemd.automount 0 0
          nas:/missing /mnt/missing nfs defaults 0 0
          """);

  @Test
  void theMountTableTellsTheShares() {
    assertThat(MOUNTED.getPathsList())
        .containsExactly("/mnt/gluster", "/mnt/idle", "/mnt/my files", "/mnt/nas");
    assertThat(MOUNTED.getLocalPathsList()).containsExactly("/mnt/nas/scratch");
  }

  @Test
  void aVolumeIsAShareByItsTypeOrByThePathThatItBinds(@TempDir Path root) throws IOException {
    var store = new VolumeStore(root, InstantSource.system());
    var volumes =
        Map.of(
            "plain", Map.<String, String>of(),
            "nfs", Map.of("type", "nfs", "device", ":/export"),
            "disk", Map.of("type", "ext4", "device", "/dev/sdd1"),
            "bound", Map.of("o", "bind", "device", "/mnt/nas/db"),
            "scratch", Map.of("o", "bind", "device", "/mnt/nas/scratch/db"));
    for (var each : volumes.entrySet()) {
      var asked = CreateVolumeRequest.newBuilder().setName(each.getKey());
      var _ = store.acquire(asked.putAllDriverOpts(each.getValue()).build(), "task", "/data");
    }

    assertThat(NetworkFileSystems.withVolumes(MOUNTED, store).getVolumesList())
        .containsExactlyInAnyOrder("nfs", "bound");
  }

  @Test
  void aTaskDoesNotStartOnTheMountPointOfItsShare(@TempDir Path local) throws IOException {
    var task = AssignedTask.newBuilder();
    var mount = task.getSpecBuilder().getContainerSpecBuilder().addMountsBuilder();
    mount.setSource(local.toString()).setTarget("/data");
    NetworkFileSystems.requireMounted(task.build());

    assertThatThrownBy(
            () -> NetworkFileSystems.requireMounted(task.addShareTargets("/data").build()))
        .hasMessage("the network share of the path %s is not mounted on this node", local);
  }
}
