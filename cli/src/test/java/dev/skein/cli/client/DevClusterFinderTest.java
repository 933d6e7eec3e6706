package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DevClusterFinderTest {

  @Test
  void adviceIsOnlyForTheNodesOfTheLocalCluster(@TempDir Path root) throws IOException {
    var environment = Map.of("SKEIN_DEV_ROOT", root.toString());
    var node = DaemonAddress.unix(Files.createDirectory(root.resolve("m1")).resolve("skein.sock"));
    var other = DaemonAddress.parse("/run/other.sock");
    assertThat(DevClusterFinder.containerAdvice(node, environment))
        .endsWith("sudo skein dev up --isolated");
    assertThat(DevClusterFinder.containerAdvice(other, environment)).isNull();

    Files.createFile(root.resolve("m1/disk.img"));
    Files.createDirectory(root.resolve("gateway"));
    Files.write(
        DevClusterFinder.portTable(root),
        List.of(
            "localhost:80/tcp\tweb\topen",
            "localhost:81/tcp\tweb\tclosed: in use",
            "localhost:82/tcp\tdb\tclosed: in use"));
    assertThat(DevClusterFinder.containerAdvice(node, environment)).isNull();
    assertThat(DevClusterFinder.portWarnings(node, environment, List.of("web")))
        .containsExactly(
            "localhost:81/tcp does not lead to web (closed: in use); see: skein dev ps");
    assertThat(DevClusterFinder.portWarnings(other, environment, List.of("web"))).isEmpty();
  }
}
