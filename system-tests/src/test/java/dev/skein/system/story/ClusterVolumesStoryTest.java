package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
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

    aDeployerProtectsAStackAndRenamesItsVolume();
  }

  private void aDeployerProtectsAStackAndRenamesItsVolume() throws Exception {
    cli.ok(words("user create alice --role deployer --stack blog"));
    var token = Map.of("SKEIN_TOKEN", cli.ok(words("token create alice")).strip());
    var alice = new Cli(CLUSTER.node("m1").host(), Cli.NO_HOME, token);
    var text =
        """
        x-skein:
          backup: {schedule: "@yearly"}
        services:
          web: &app
            image: %s
            command: [sleep, "100000"]
            restart: always
            init: true
            network_mode: none
            deploy: {update_config: {monitor: 1ms}}
          db: {<<: *app, volumes: ["KEY:/data"]}
        volumes: {KEY: {}}
        """
            .formatted(CLUSTER.image());
    cli.ok(
        words(
            "user update alice --share-add image:" + CLUSTER.image().replaceFirst(":[^:/]*$", "")));
    var file = Files.writeString(directory.resolve("blog.yaml"), text.replace("KEY", "data"));
    var deploy = words("stack deploy -c ? blog", file.toString());
    assertThat(alice.run(deploy).toString()).contains("is deployed").doesNotContain("Warning");
    alice.ok(words("exec blog_db sh -c ?", "echo first >/data/post"));
    alice.ok(words("volume backup blog_data"));
    assertThat(alice.ok(words("volume snapshots"))).contains("blog_data").doesNotContain("shop");
    assertThat(alice.fails(words("volume restore shop_data --as blog_stolen")))
        .contains("none of your stacks");
    alice.ok(words("exec blog_db sh -c ?", "echo second >/data/post"));

    Files.writeString(file, text.replace("KEY", "posts"));
    assertThat(alice.fails(deploy))
        .contains("skein service stop blog_db && skein volume rename blog_data blog_posts");
    alice.ok(words("service stop blog_db"));
    alice.ok(words("volume rename blog_data blog_posts"));
    alice.ok(deploy);
    assertThat(alice.ok(words("exec blog_db cat /data/post"))).isEqualToIgnoringNewLines("second");

    alice.ok(words("volume restore blog_data --as blog_posts --overwrite"));
    Tasks.awaitRunning(CLUSTER.node("m1"), "blog_db", 1);
    assertThat(alice.ok(words("exec blog_db cat /data/post"))).isEqualToIgnoringNewLines("first");
  }
}
