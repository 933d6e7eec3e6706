package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.DataSources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ForeignDataTest {
  @TempDir Path root;

  private void write(String path, String text) throws IOException {
    Files.createDirectories(root.resolve(path).getParent());
    Files.writeString(root.resolve(path), text);
  }

  private List<String> volumes(String... names) {
    var asked = DataSources.newBuilder().addAllDockerVolumes(List.of(names)).build();
    return new ForeignData(root).among(asked).getDockerVolumesList();
  }

  @Test
  void findsDockersVolumesWithDataBelowItsChosenRoot() throws IOException {
    write("var/lib/docker/volumes/old/_data/PG_VERSION", "15");
    Files.createDirectories(root.resolve("var/lib/docker/volumes/empty/_data"));
    write("mnt/docker/volumes/new/_data/PG_VERSION", "15");
    assertThat(volumes("old", "new", "empty", "../volumes/old")).containsExactly("old");

    write("etc/docker/daemon.json", "{\"data-root\": \"/mnt/docker\"}");
    assertThat(volumes("old", "new")).containsExactly("new");
    write("etc/docker/daemon.json", "{\"data-root\": ");
    assertThat(volumes("old", "new")).containsExactly("old");
  }

  @Test
  void anEmptyDirectoryOrANewFileSystemHasNoData() throws IOException {
    write("full/row", "1");
    write("file", "");
    Files.createDirectories(root.resolve("disk/lost+found"));
    var asked = DataSources.newBuilder();
    List.of("full", "file", "disk", "missing").forEach(name -> asked.addPaths(root + "/" + name));

    assertThat(ForeignData.OF_NODE.among(asked.build()).getPathsList())
        .containsExactly(root + "/full", root + "/file");
  }
}
