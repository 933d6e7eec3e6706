package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.DevNode;
import dev.skein.system.client.Docker;
import dev.skein.system.client.PostgresWriter;
import dev.skein.system.client.Standbys;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Postgres;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Containers with options and volumes, from Skein's and Docker's commands. The tests are
/// consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class VolumeStoryTest {
  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(1, 1, "--dispatcher-heartbeat", "1m").withContainers();

  private static final Duration SOON = Duration.ofMinutes(2);

  private static final String STACK =
      """
      version: "3.8"
      services:
        app:
          image: IMAGE
          command: sh -c "ulimit -n; exec sleep 100000"
          init: true
          read_only: true
          environment: [NOT_SET_ANYWHERE]
          cap_add: [NET_ADMIN]
          cap_drop: [MKNOD]
          dns: 10.0.0.53
          extra_hosts: {a: 10.0.0.1, b: 10.0.0.2}
          sysctls: {kernel.msgmax: 4321}
          ulimits: {nofile: {soft: 321, hard: 654}, core: 0}
          logging: {driver: json-file, options: {max-size: 1m, max-file: "2", tag: app}}
          volumes: ["files:/files", ".:/here:ro", /scratch, {type: tmpfs, target: /tmp}]
          networks: [host]
          deploy: {placement: {constraints: [node.role == manager]}}
      volumes:
        files:
      networks:
        host: {external: true}
      """;

  private final TestNode manager = CLUSTER.node("m1");
  private final TestNode worker = CLUSTER.node("w1");
  private final Cli cli = manager.cli();
  private final Docker docker = new Docker(manager);

  private void awaitOutput(String command, String text) throws Exception {
    try {
      Await.until(
          command + " shows " + text,
          SOON,
          () -> assertThat(cli.ok(words(command))).contains(text));
    } catch (AssertionError e) {
      // The daemons log neither node conditions nor why a job waits.
      for (var state : List.of("node ls", "volume jobs --no-trunc", "alert ls")) {
        e.addSuppressed(new AssertionError(state + "\n" + cli.run(words(state)).out()));
      }
      throw e;
    }
  }

  private Path data() {
    return worker.data().resolve("volumes/db-1/_data");
  }

  @Test
  @Order(1)
  void aStackRunsAndASecondDeployRestartsNothing(@TempDir Path directory) throws Exception {
    var file =
        Files.writeString(directory.resolve("stack.yml"), STACK.replace("IMAGE", CLUSTER.image()));
    docker.ok(words("stack deploy -c ? shop", file.toString()));
    var first = Tasks.ids(Tasks.awaitRunning(manager, "shop_app", 1));
    awaitOutput("service logs --raw shop_app", "321");
    var template = words("service inspect -f ? shop_app", "{{json .Spec.TaskTemplate}}");
    var before = cli.ok(template);

    docker.ok(words("stack deploy -c ? shop", file.toString()));
    assertThat(cli.ok(template)).isEqualTo(before);
    docker.ok(words("service update -d --label-add a=b shop_app"));

    assertThat(docker.ok(words("volume ls -q -f label=com.docker.stack.namespace=shop")))
        .isEqualToIgnoringNewLines("shop_files");
    assertThat(docker.fails(words("volume rm -f shop_files"))).contains("volume is in use");
    assertThat(Tasks.ids(Tasks.of(manager, "shop_app"))).isEqualTo(first);
    docker.ok(words("stack rm shop"));
    Await.until(
        "only the named volume is left, unused",
        SOON,
        () -> {
          assertThat(cli.ok(words("volume ls -q -f dangling=false"))).isBlank();
          assertThat(cli.ok(words("volume ls -q"))).isEqualToIgnoringNewLines("shop_files");
        });
  }

  @Test
  @Order(2)
  void pruningSparesNamedVolumesUnlessAsked() throws Exception {
    var anonymous = docker.ok(words("volume create")).strip();
    cli.ok(words("volume create --label keep=yes mine"));
    assertThat(cli.fails(words("volume create ../x"))).contains("invalid volume name");
    assertThat(cli.fails(words("volume create -o type=nfs x")))
        .contains("needs both type and device");
    assertThat(cli.fails(words("volume ls -f colour=red"))).contains("invalid filter 'colour'");

    assertThat(cli.ok(words("volume prune -f"))).contains(anonymous).doesNotContain("shop_files");
    assertThat(docker.ok(words("volume prune -af --filter label!=keep"))).contains("shop_files");

    worker.cli().ok(words("volume create remote"));
    assertThat(worker.cli().ok(words("volume ls")))
        .isEqualToIgnoringWhitespace("DRIVER VOLUME NAME local remote");
    assertThat(cli.ok(words("volume ls"))).containsPattern("(?s)mine +m1.*remote +w1");
    assertThat(cli.ok(words("volume ls -q"))).isEqualToIgnoringNewLines("mine");
    assertThat(docker.fails(words("volume rm remote"))).contains("no such volume");
    assertThat(cli.ok(words("volume inspect -f {{.Mountpoint}} remote")))
        .startsWith(worker.data().toString());
    cli.ok(words("volume rm remote"));
    assertThat(worker.cli().ok(words("volume ls -q"))).isBlank();
    assertThat(cli.ok(words("volume inspect --pretty mine"))).contains("keep=yes");
    cli.ok(words("volume rm -f mine nothing"));
    assertThat(docker.fails(words("volume inspect mine"))).contains("no such volume");
  }

  @Test
  @Order(3)
  void optionsGiveTheSameSpecAsDockersClient() throws Exception {
    var create =
        """
        service create -d --replicas 0 --init -t --read-only --cap-add net_admin --cap-drop MKNOD \
        --host a:10.0.0.1 --host b:10.0.0.2 --dns 10.0.0.53 --dns-search a.test --group 7 \
        --dns-option ndots:2 --sysctl kernel.msgmax=1 --ulimit nofile=1:2 \
        --mount type=tmpfs,dst=/t,tmpfs-size=1m,tmpfs-mode=1770 \
        --mount type=bind,src=/etc,dst=/e,ro,bind-propagation=rslave \
        --mount src=v,dst=/v,ro,volume-opt=type=nfs,volume-opt=device=:/x,'"volume-opt=o=addr=n,rw"' \
        --name ? ?\
        """;
    var update =
        """
        service update -d --init=false --cap-add MKNOD --cap-drop CHOWN --host-rm a --group-rm 7 \
        --dns-rm 10.0.0.53 --dns-add 10.0.0.54 --sysctl-rm kernel.msgmax --ulimit-add nofile=3 \
        --mount-rm /t --mount-add src=w,dst=/v,volume-nocopy ?\
        """;
    var show =
        words("service inspect -f ? ours theirs", "{{json .Spec.TaskTemplate.ContainerSpec}}");

    cli.ok(words(create, "ours", CLUSTER.image()));
    docker.ok(words(create, "theirs", CLUSTER.image()));
    assertThat(cli.ok(show).lines().distinct()).singleElement().asString().contains("addr=n,rw");
    cli.ok(words(update, "ours"));
    docker.ok(words(update, "theirs"));
    assertThat(cli.ok(show).lines().distinct()).singleElement().asString().contains("NoCopy");
    assertThat(cli.ok(words("service inspect --pretty ours")))
        .contains("bind /etc at /e, read-only", "nofile=3:3");
  }

  @Test
  @Order(4)
  void theImagesHealthCheckCountsAlsoAfterTheDaemonWasKilled() throws Exception {
    var check =
        Map.of(
            "Test",
            List.of("CMD-SHELL", "! rm /data/sick"),
            "Interval",
            500_000_000L,
            "Retries",
            1);
    var image =
        CLUSTER
            .sandbox()
            .registry()
            .push("db", "1", Map.of("Healthcheck", check), List.of(CLUSTER.sandbox().layer()));
    cli.ok(words("node update --availability pause m1"));
    cli.ok(
        words(
            "service create -d --name db --init --restart-delay 0s --mount ? ? sh -c ?",
            "src=db-{{.Task.Slot}},dst=/data",
            image,
            "echo >>/data/runs; echo run $(wc -l </data/runs); exec sleep 100000"));
    Tasks.awaitRunning(manager, "db", 1);
    awaitOutput("service logs --raw db", "run 1");
    cli.ok(words("node update --availability active m1"));

    worker.kill();
    worker.start();
    Files.createFile(data().resolve("sick"));

    awaitOutput("service ps --no-trunc db", "unhealthy");
    awaitOutput("service logs --raw db", "run 2");
  }

  @Test
  @Order(5)
  void aReplicaWaitsForItsVolumeUntilItMayRoam() throws Exception {
    cli.ok(words("node update --availability drain w1"));
    awaitOutput("service ps --no-trunc db", "waiting for node w1, which has its volume");
    assertThat(cli.run(words("service explain db")).out()).contains("skein volume abandon");

    cli.ok(words("service update -d --volume-roaming db"));

    awaitOutput("volume ls -q", "db-1");
    Tasks.awaitRunning(manager, "db", 1);
  }

  @Test
  @Order(6)
  void optionsReachTheProgram() throws Exception {
    var create =
        """
        service create -d --name tuned --init --security-opt no-new-privileges \
        --security-opt seccomp=unconfined --security-opt apparmor=unconfined --oom-score-adj 1000 \
        --device /dev/zero:/dev/nought:r --log-driver local --log-opt max-size=1m \
        --host node:host-gateway --network host ? sh -c ?\
        """;
    var script =
        "echo $(grep NoNew /proc/1/status; cat /proc/1/oom_score_adj; ls /dev/nought; grep ' node$'"
            + " /etc/hosts; unshare echo free); exec sleep 100000";
    cli.ok(words(create, CLUSTER.image(), script));
    awaitOutput("service logs --raw tuned", "NoNewPrivs: 1 1000 /dev/nought 127.0.0.1 node free");
    assertThat(cli.ok(words("service inspect -f ? tuned", "{{json .Spec.TaskTemplate.LogDriver}}")))
        .contains("local", "max-size");
  }

  @Test
  @Order(7)
  void aMachineThatWasRemovedAndJoinsAgainGetsItsReplicaBack() throws Exception {
    cli.ok(words("node update --availability active w1"));
    cli.ok(words("node update --availability pause m1"));
    cli.ok(
        words(
            "service create -d --name kept --init --restart-delay 0s --mount ? ? sh -c ?",
            "src=kept,dst=/data",
            CLUSTER.image(),
            "echo >>/data/runs; echo run $(wc -l </data/runs); exec sleep 100000"));
    Tasks.awaitRunning(manager, "kept", 1);
    awaitOutput("node inspect -f {{.VolumeClaims}} w1", "kept");
    cli.ok(words("node update --availability active m1"));
    worker.cli().ok(words("swarm leave"));
    assertThat(data().resolve("runs")).isNotEmptyFile();
    assertThat(cli.run(words("node rm --force w1")).err())
        .contains("kept.1 has its data in the volume kept on node w1");
    awaitOutput("service ps --no-trunc kept", "the node was removed");
    CLUSTER.join(worker, manager, "worker");
    Await.until(
        "the replica runs a second time on its data",
        SOON,
        () -> assertThat(worker.data().resolve("volumes/kept/_data/runs")).hasSize(2));
  }

  @Test
  @Order(8)
  void aVolumeMovesWithItsReplica() throws Exception {
    assertThat(cli.ok(words("volume move kept --to m1")))
        .contains("from w1 to m1", "The tasks were down for", "The old copy stays in");

    Await.until(
        "the replica runs a third time on its data",
        SOON,
        () -> assertThat(manager.data().resolve("volumes/kept/_data/runs")).hasSize(3));
    var list = words("volume ls --cluster -f name=kept --format ?", "{{.Node}} {{.Replicas}}");
    Await.soon(
        "w1 has retired its copy",
        () -> {
          assertThat(worker.data().resolve("volumes/kept")).doesNotExist();

          assertThat(cli.ok(list)).isEqualToIgnoringWhitespace("m1 kept.1 w1");
        });
    assertThat(cli.ok(words("audit"))).containsPattern("volume.move +kept .* To=m1");
    cli.ok(words("volume discard kept"));
    assertThat(cli.ok(list)).isEqualToIgnoringWhitespace("m1 kept.1");
  }

  /// The database's socket is in this directory on whichever node it runs. The suffix tells Skein
  /// that the bind mount holds no data.
  private static Path sockets() {
    return CLUSTER.sandbox().directory().resolve("pg.sock");
  }

  private void assertDatabaseMoved(PostgresWriter writer, TestNode from, TestNode to)
      throws Exception {
    Await.soon(
        "the database runs on " + to.name(),
        () ->
            assertThat(
                    cli.ok(
                        words(
                            "service ps pg -f desired-state=running --format ?",
                            "{{.Node}} {{.CurrentState}}")))
                .startsWith(to.name() + " Running")
                .hasLineCount(1));
    assertThat(writer.missing(writer.awaitMore())).isEmpty();
    assertThat(to.data().resolve("volumes/pg/_data/db/postmaster.pid")).exists();
    Await.soon(
        from.name() + " has retired its copy",
        () -> {
          assertThat(from.data().resolve("volumes/pg")).doesNotExist();
          var list =
              words(
                  "volume ls --cluster -f name=pg -f ? --format ?",
                  "node=" + from.name(),
                  "{{.Status}}");
          assertThat(cli.ok(list)).startsWith("old copy").hasLineCount(1);
        });
  }

  @Test
  @Order(9)
  void postgresMovesUnderWritesAndKeepsEveryAcknowledgedRow() throws Exception {
    Files.setAttribute(Files.createDirectory(sockets()), "unix:mode", 01777);
    cli.ok(words("node update --availability pause w1"));
    cli.ok(
        words(
            "service create -d --name pg --stop-grace-period 2m --mount ? --mount ? --mount ? ?",
            "src=pg,dst=" + Postgres.DATA,
            "type=bind,src=/usr,dst=/usr,ro",
            "type=bind,src=" + sockets() + ",dst=" + Postgres.SOCKETS,
            Postgres.push(CLUSTER.sandbox())));
    try (var writer = PostgresWriter.start(sockets())) {
      cli.ok(words("node update --availability active w1"));
      writer.awaitMore();

      cli.ok(words("volume move pg --to w1"));

      assertDatabaseMoved(writer, manager, worker);
    }
  }

  @Test
  @Order(10)
  @ReleaseOnly(
      cheaper = {
        "NodeEvacuationTest",
        "VolumeStoryTest#postgresMovesUnderWritesAndKeepsEveryAcknowledgedRow"
      })
  void aDrainTakesPostgresAlong() throws Exception {
    try (var writer = PostgresWriter.start(sockets())) {
      writer.awaitMore();

      cli.ok(words("node update --availability drain --move-volumes w1"));

      assertDatabaseMoved(writer, worker, manager);
    }
  }

  @Test
  @Order(11)
  void postgresStartsFromABackupThatWasMadeUnderWrites(@TempDir Path directory) throws Exception {
    var password = Files.writeString(directory.resolve("password"), "not a secret");
    cli.ok(words("secret create restic ?", password.toString()));
    cli.ok(words("volume repository add nas ? --password-secret restic", directory + "/nas"));
    try (var writer = PostgresWriter.start(sockets())) {
      var before = writer.awaitMore();
      assertThat(cli.ok(words("volume backup pg"))).contains("freeze");
      var afterwards = writer.awaitMore().getLast();

      cli.ok(words("volume restore pg --overwrite"));

      writer.awaitMore();
      assertThat(writer.missing(before)).isEmpty();
      assertThat(writer.missing(List.of(afterwards))).containsExactly(afterwards);
    }
    cli.ok(words("volume backup pg --consistency stop"));
    Tasks.awaitRunning(manager, "pg", 1);
    var snapshots = cli.ok(words("volume snapshots -q pg")).lines().toList();
    assertThat(snapshots).hasSize(2);
    assertThat(cli.ok(words("volume forget pg ?", snapshots.getLast())))
        .startsWith(snapshots.getLast());
    assertThat(cli.ok(words("volume repository check nas"))).contains("no errors");
    assertThat(cli.ok(words("volume repository ls"))).contains("ok, ");
  }

  @Test
  @Order(12)
  void aMoveToTheStandbyKeepsEveryAcknowledgedRow() throws Exception {
    cli.ok(words("node update --availability active w1"));
    try (var writer = PostgresWriter.start(sockets())) {
      cli.ok(words("service update -d --standby-every 1s pg"));
      awaitOutput("volume ls --cluster -f name=pg --format {{.StandbyAge}}", "s");
      var standby =
          cli.ok(words("volume ls --cluster -f name=pg --format {{.StandbyNode}}")).strip();
      writer.awaitMore();

      cli.ok(words("volume move pg --to ?", standby));

      assertThat(writer.missing(writer.awaitMore())).isEmpty();
      var volume = CLUSTER.node(standby).data().resolve("volumes/pg");
      assertThat(volume.resolve("_data/db/postmaster.pid")).exists();
      var jobs = words("volume jobs --format ?", "{{.Type}} {{.Phase}}");
      Await.soon(
          "the move has used the standby up",
          () -> assertThat(cli.ok(jobs)).contains("standby done"));
    }
  }

  @Test
  @Order(13)
  void postgresReturnsToACheckpointThatWasTakenUnderWrites() throws Exception {
    try (var writer = PostgresWriter.start(sockets())) {
      var before = writer.awaitMore();
      assertThat(cli.ok(words("volume checkpoint pg.1 --name before")))
          .contains("Took checkpoint", "(before) of pg");
      var afterwards = writer.awaitMore().getLast();

      var returned = cli.run(words("volume revert pg before"));

      assertThat(returned.err()).contains("all that was written to pg since", "for 7 days");
      assertThat(returned.out()).contains("Returned pg on", "The old copy stays in");
      writer.awaitMore();
      assertThat(writer.missing(before)).isEmpty();
      assertThat(writer.missing(List.of(afterwards))).containsExactly(afterwards);
    }
    assertThat(cli.ok(words("volume checkpoints pg --format ?", "{{.Name}} {{.Replicas}}")))
        .isEqualToIgnoringNewLines("before pg.1");
    cli.ok(words("volume discard before"));
    assertThat(cli.fails(words("volume revert pg"))).contains("pg has no checkpoint");
  }

  @Test
  @Order(14)
  void postgresFailsOverToItsStandbyWhenItsNodeDies() throws Exception {
    // Only the worker can die without the quorum.
    if (!Tasks.awaitRunning(manager, "pg", 1).getFirst().node().equals(worker.id())) {
      Standbys.awaitCaughtUp(cli, "pg", "w1");
      cli.ok(words("volume move pg --to w1"));
    }
    cli.ok(words("swarm update --dispatcher-heartbeat 2s"));
    try (var writer = PostgresWriter.start(sockets())) {
      var copied = writer.awaitMore();
      Standbys.awaitCaughtUp(cli, "pg", "m1");
      cli.ok(words("service update -d --standby-failover --standby-failover-after 1s pg"));

      worker.killAll();
      var containers =
          CLUSTER.sandbox().containerd("w1").shims().stream().flatMap(ProcessHandle::descendants);
      DevNode.signal("KILL", containers.map(ProcessHandle::pid).toList());

      awaitOutput("service ps pg --format '{{.Node}} {{.CurrentState}}'", "m1 Running");
      writer.awaitMore();
      assertThat(writer.missing(copied)).isEmpty();
    }
    awaitOutput("alert ls", "failed-over/");
  }
}
