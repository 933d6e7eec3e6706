package dev.skein.node.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.worker.volume.store.VolumeNodeHistory;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FormerVolumesTest {
  @TempDir private Path root;
  private final InMemoryStore store = new InMemoryStore();

  /// In the backup, the node w1 has the volumes db and files, each for a service of that name.
  @BeforeEach
  void backUp() throws IOException {
    Files.createDirectory(volumes());
    var node = Node.newBuilder().setId("w1");
    store.commit(
        ChangeSets.of(Instant.EPOCH, ChangeSets.create(Cluster.newBuilder().setId("c").build())));
    for (var name : List.of("db", "files")) {
      var service = Service.newBuilder().setId(name);
      var spec = service.getSpecBuilder().setName(name);
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(1);
      spec.getTaskTemplateBuilder()
          .getContainerSpecBuilder()
          .setImage("app")
          .addMountsBuilder()
          .setType(MountType.MOUNT_TYPE_VOLUME)
          .setSource(name)
          .setTarget("/data");
      store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(service.build())));
      node.addVolumeClaimsBuilder().setService(name).setVolume(name).addSlots(1);
    }
    store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(node.build())));
  }

  private Path volumes() {
    return root.resolve("volumes");
  }

  private void was(String nodeId) {
    var disk = new VolumeStore(volumes(), InstantSource.system());
    var _ = VolumeNodeHistory.succeed(disk, nodeId, root.resolve("mark"));
  }

  private List<String> check(String... backedUp) throws IOException {
    var planned = Stream.of(backedUp).map(it -> VolumeSnapshot.newBuilder().setVolume(it).build());
    return FormerVolumes.check(volumes(), store.state(), planned.toList());
  }

  @Test
  void anotherMachineRestoresEverything() throws IOException {
    assertThat(check("db", "files")).isEmpty();
    was("stranger");
    assertThat(check("db", "files")).isEmpty();
  }

  @Test
  void aFormerNodeThatHasLostAVolumeIsRefusedUntilItForgetsThatNode() throws IOException {
    was("w1");
    was("copy");
    assertThatThrownBy(() -> check("db"))
        .hasMessageContainingAll("the volume db,", "backups, run \"truncate -s 0 " + volumes());

    Files.createDirectory(volumes().resolve("files"));
    assertThatThrownBy(() -> check("db")).hasMessageContaining("other volumes (files)");

    Files.write(VolumeNodeHistory.file(volumes()), new byte[0]);
    assertThat(check("db")).isEmpty();
  }

  @Test
  void aBackupThatTheDiskMakesUnnecessaryIsNamed() throws IOException {
    was("w1");
    Files.createDirectory(volumes().resolve("db"));

    assertThat(check("db")).singleElement().asString().endsWith("volume restore db --overwrite");
  }
}
