package dev.skein.manager.node.query;

import static dev.skein.proto.v1.DiskUseKind.DISK_USE_KIND_CLUSTER_IMAGES;
import static dev.skein.proto.v1.DiskUseKind.DISK_USE_KIND_OTHER;
import static dev.skein.proto.v1.DiskUseKind.DISK_USE_KIND_STANDBYS;
import static dev.skein.proto.v1.DiskUseKind.DISK_USE_KIND_UNUSED_IMAGES;
import static dev.skein.proto.v1.DiskUseKind.DISK_USE_KIND_VOLUMES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.proto.v1.DiskUseKind;
import dev.skein.proto.v1.FillingDisk;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskProblemTest {
  private static final long MIB = 1 << 20;

  private final World world = new World().nodes("a", "b");
  private final FillingDisk.Builder disk =
      FillingDisk.newBuilder().setPath("/data/skein").setMountPoint("/data").setUsedPercent(93);

  private void use(DiskUseKind kind, long amount) {
    disk.addUsesBuilder().setKind(kind).setAmount(amount);
  }

  private Problem problem() {
    return DiskProblem.of(world.state(), World.aNode("a"), List.of(disk.build()));
  }

  /// Adds an image with 10 MiB of its own, and a base layer of 100 MiB.
  private void image(int number, String holder) {
    var digest = "sha256:" + Integer.toString(number).repeat(64);
    var image = Image.newBuilder().setId(digest).addTags("docker.io/library/web:" + number);
    image.addBlobsBuilder().setDigest(digest).setSize(10 * MIB);
    image.addBlobsBuilder().setDigest("sha256:" + "0".repeat(64)).setSize(100 * MIB);
    image.addHoldersBuilder().setNodeId(holder).setState(HolderState.HOLDER_STATE_COMPLETE);
    world.change(ChangeSets.create(Kinds.IMAGE, image.build()));
  }

  @Test
  void unusedClusterImagesCountOnlyWithWhatAPruneFreesOnTheNode() {
    image(1, "a");
    image(2, "a");
    image(3, "a");
    image(4, "b");
    use(DISK_USE_KIND_CLUSTER_IMAGES, 130 * MIB);
    use(DISK_USE_KIND_OTHER, 1536 * MIB);
    use(DISK_USE_KIND_UNUSED_IMAGES, 4096);
    assertThat(problem().getCause())
        .endsWith("space. Used by: other files 1.5 GiB, unused cluster images 130 MiB.");
    assertThat(problem().getRepair())
        .isEqualTo(
            "For other files, run \"du -x -h -d2 /data | sort -h | tail\" on a to see what is"
                + " large. For unused cluster images, run \"skein image prune --cluster --all\"."
                + " Or enlarge the disk.");

    var spec = World.replicated("web", 0);
    spec.getTaskTemplateBuilder()
        .setRuntime("container")
        .getContainerSpecBuilder()
        .setImage("web:1");
    world.change(ChangeSets.create(Kinds.SERVICE, World.aService(spec)));
    assertThat(problem().getCause())
        .endsWith("cluster images 110 MiB, unused cluster images 20 MiB.");
  }

  @Test
  void dataInUseIsListedButNeverDeleted() {
    disk.setInodes(true);
    use(DISK_USE_KIND_VOLUMES, 5000);
    use(DISK_USE_KIND_STANDBYS, 9000);
    use(DISK_USE_KIND_CLUSTER_IMAGES, 200);

    assertThat(problem().getCause())
        .endsWith("inodes. Used by: standbys 9000, volumes 5000, cluster images 200.");
    assertThat(problem().getRepair())
        .startsWith("For volumes, run \"skein volume move")
        .doesNotContain("prune", " rm", "standbys");
    world.removeNode("b");
    assertThat(problem().getRepair()).startsWith("Run \"du -x --inodes -d2 /data |");
  }

  @Test
  void noCommandIsCutWhenEveryKindUsesTheDisk() {
    image(1, "a");
    for (var kind : DiskUseKind.values()) {
      if (kind != DiskUseKind.UNRECOGNIZED) {
        use(kind, (1000 - kind.getNumber()) * MIB);
      }
    }

    assertThat(problem().getCause()).endsWith("unused cluster images 110 MiB.");
    assertThat(problem().getRepair())
        .startsWith("For unused images, run \"skein image prune --all\" on a. ")
        .endsWith(". Or enlarge the disk.");
  }

  @Test
  void copiesOfRegistryImagesAreListedAndNoPruneFreesTheirLayers() {
    image(1, "a");
    var copy = RegistryCopy.newBuilder().setId("copy");
    var image = copy.getImageBuilder();
    image.addBlobsBuilder().setDigest("sha256:" + "9".repeat(64)).setSize(50 * MIB);
    image.addBlobsBuilder().setDigest("sha256:" + "0".repeat(64)).setSize(100 * MIB);
    image.addHoldersBuilder().setNodeId("a").setState(HolderState.HOLDER_STATE_COMPLETE);
    world.change(ChangeSets.create(Kinds.REGISTRY_COPY, copy.build()));
    use(DISK_USE_KIND_CLUSTER_IMAGES, 160 * MIB);

    assertThat(problem().getCause())
        .endsWith("Used by: copies of registry images 150 MiB, unused cluster images 10 MiB.");
  }
}
