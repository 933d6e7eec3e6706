package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Production runs on the manager, and staging on the worker. All commands go to the manager.
final class ClusterVolumesStoryTest {
  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(1, 1, "--dispatcher-heartbeat", "1m").withContainers();

  private final Cli cli = CLUSTER.node("m1").cli();

  @TempDir private Path directory;

  private void deploy(String stack, String role) throws Exception {
    var files = Files.createDirectory(directory.resolve(stack));
    var text =
        """
        services:
          db:
            image: %s
            command: [sleep, "100000"]
            restart: always
            init: true
            network_mode: host
            volumes: ["data:/data", "%s:/files"]
            deploy:
              placement: {constraints: [node.role == %s]}
              update_config: {monitor: 1ms}
        volumes: {data: {}}
        """
            .formatted(CLUSTER.image(), files, role);
    var file = Files.writeString(directory.resolve(stack + ".yaml"), text);
    cli.ok(words("stack deploy -c ? ?", file.toString(), stack));
    cli.ok(words("exec ? sh -c ?", stack + "_db", "echo " + stack + " >/data/origin"));
  }

  @Test
  void stagingGetsProductionsDataAndIsRemovedWithItsVolume() throws Exception {
    var password = Files.writeString(directory.resolve("password"), "not a secret");
    cli.ok(words("secret create restic ?", password.toString()));
    cli.ok(words("volume repository add nas ? --password-secret restic", directory + "/nas"));
    deploy("shop", "manager");
    deploy("staging", "worker");

    assertThat(cli.fails(words("volume backup shop_data"))).contains("--backup-exclude-add /files");
    cli.ok(words("service update -d --backup-exclude-add /files shop_db"));
    cli.ok(words("volume backup shop_data"));
    cli.ok(words("volume restore shop_data --as staging_data --overwrite"));

    Tasks.awaitRunning(CLUSTER.node("m1"), "staging_db", 1);
    assertThat(cli.ok(words("exec staging_db cat /data/origin"))).isEqualToIgnoringNewLines("shop");
    assertThat(cli.ok(words("volume ls"))).containsPattern("staging_data +w1 .*staging_db\\.1");
    assertThat(cli.fails(words("volume rm staging_data"))).contains("in use by service staging_db");
    assertThat(cli.fails(words("volume rm --ignore-services staging_data"))).contains("in use");

    cli.ok(words("stack rm staging"));
    cli.ok(words("stack rm --volumes staging"));

    assertThat(cli.ok(words("volume ls --cluster -q"))).isEqualToIgnoringNewLines("shop_data");
  }
}
