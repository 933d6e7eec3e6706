package dev.skein.worker.image.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.DiskSpace;
import dev.skein.host.oci.SpoolFiles;
import dev.skein.host.process.Programs;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.image.service.ImageArchives;
import dev.skein.worker.image.service.ImageService;
import dev.skein.worker.runtime.container.ContainerLab;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// containerd keeps its layers on a disk of their own, which has few inodes.
@Tag("root")
final class InodePressureTest {
  private static final WantedImages NOTHING =
      new WantedImages() {
        @Override
        public RegistryAuth login(String taskId) {
          return RegistryAuths.NONE;
        }

        @Override
        public List<String> named(List<String> asked) {
          return List.of();
        }
      };

  @Test
  void aLackOfInodesCostsOnlyImagesThatCanBePulledAgain() throws Exception {
    var lab = new ContainerLab();
    try {
      var disk = lab.runtime().images().records().layersDirectory();
      restartAround(lab, "mount", "-t", "tmpfs", "-o", "nr_inodes=2000", "none", disk.toString());
      try {
        collect(lab, disk);
      } finally {
        restartAround(lab, "umount", "--lazy", disk.toString());
      }
    } finally {
      lab.close();
    }
  }

  private static void restartAround(ContainerLab lab, String... command) throws Exception {
    lab.withoutRuntime(() -> {
      lab.containerd.server().kill();
      Programs.output(command);
      lab.containerd.server().start();
    });
  }

  private static void collect(ContainerLab lab, Path disk) throws Exception {
    var runtime = lab.runtime();
    var store = runtime.images();
    var loaded = lab.image;
    runtime.fetch("loaded", List.of(loaded), _ -> {});
    var archives = new ImageArchives(runtime);
    try (var spool = new SpoolFiles(lab.directory)) {
      var archive = Objects.requireNonNull(archives.export(loaded, spool));
      new ImageInventory(store.records(), NOTHING).remove(loaded, true);
      archives.load(archive);
    }
    var config = Map.<String, Object>of("Labels", Map.of("name", "pulled"));
    var pulled = lab.registry.push("pulled", "1", config, List.of(lab.layer));
    runtime.fetch("pulled", List.of(pulled), _ -> {});
    var later = InstantSource.offset(InstantSource.system(), Duration.ofHours(1));
    var service = new ImageService(runtime, NOTHING, later);

    service.relieveDisk();
    assertThat(store.local(pulled)).isNotNull();

    while (DiskSpace.of(disk).inodes().percent() < 90) {
      Files.createTempFile(disk, "filler", "");
    }
    service.relieveDisk();
    assertThat(store.local(pulled)).isNull();
    assertThat(store.local(loaded)).isNotNull();

    new ImageInventory(store.records(), NOTHING).relieve(0, later.instant());
    assertThat(store.local(loaded)).as("bytes are above the threshold too").isNull();
  }
}
