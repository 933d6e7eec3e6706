package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.format.Json;
import dev.skein.host.file.FileTree;
import dev.skein.system.client.DataFiles;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A swarm is restored from one backup four times: as a copy, in a lost manager's place, at a new
/// address, and without its nodes.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class BackupStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(2, 1, "--autolock");

  private static final String SERVICE = "backup-idle";
  private static final String PASSPHRASE = "correct horse battery";

  private static List<Tasks> tasks = List.of();
  private static long lastIndex;
  private static String tokenId = "";

  private final TestNode first = CLUSTER.node("m1");
  private final TestNode second = CLUSTER.node("m2");
  private final TestNode worker = CLUSTER.node("w1");
  private final Path file = worker.directory().resolve("swarm.backup");
  private final String passphrase = worker.directory().resolve("passphrase").toString();

  @Test
  @Order(1)
  void aFollowerBacksUpEveryAcknowledgedChange() throws Exception {
    Files.writeString(Path.of(passphrase), PASSPHRASE + "\n");
    first.cli().ok(words("node update --label-add zone=a --availability pause m1"));
    first.cli().ok(words("service create -d --name ? --replicas 2 --process sleep 1d", SERVICE));
    tasks = Tasks.awaitRunning(first, SERVICE, 2);
    var follower = CLUSTER.follower();
    first.cli().ok("secret", "create", "pass", passphrase);
    first.cli().ok(words("user create ci --role viewer"));
    var leaked = first.cli().ok("token", "create", "ci");
    var backup = words("swarm backup --passphrase-file ? ?", passphrase, file.toString());

    assertThat(follower.cli().ok(backup)).containsPattern("Secrets: +1");

    var saved = Files.readAllBytes(file);
    assertThat(Files.getPosixFilePermissions(file))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(worker.cli().fails(backup)).contains("not a swarm manager");
    assertThat(file).hasBinaryContent(saved);
    assertThat(DataFiles.named(worker.directory(), ".skein-backup")).isEmpty();
    tokenId = first.cli().ok("token", "rm", leaked);
    first.cli().ok("secret", "create", "later", passphrase);
    lastIndex = index(first);
  }

  @Test
  @Order(2)
  void besideARunningManagerARestoreIsRefusedOrMakesACopy() throws Exception {
    assertThat(restore(worker, worker.rpc()).failed().err()).contains("already part of a swarm");
    first.killAll();
    FileTree.delete(first.data());
    first.start();

    assertThat(restore(first, first.rpc()).failed().err())
        .contains("still runs at " + second.rpc());

    assertThat(restore(first, first.rpc(), "--drop-nodes", "--availability", "active").ok().out())
        .contains("This cluster is a copy");
    assertThat(first.cli().ok("info")).contains("Copy:");
    Await.soon(
        "the problem",
        () -> assertThat(first.cli().run("alert", "ls").out()).contains("cluster-copy"));
    assertThat(first.cli().ok("service", "ls")).contains("stopped");
    assertThat(Tasks.running(first, SERVICE)).isEmpty();

    first.cli().ok("swarm", "update", "--end-copy");
    Tasks.awaitRunning(first, SERVICE, 2);
    first.cli().ok("swarm", "leave", "--force");
  }

  @Test
  @Order(3)
  void atAFormerAddressNodesComeBackByThemselvesAndASurvivingManagerStepsDown() throws Exception {
    second.pause();
    assertThat(restore(first, first.rpc()).ok().out())
        .contains("m2, w1", "SWMKEY-1-", tokenId, "unconfirmed, refused");
    second.resume();

    Await.soon(
        "m2 has no state", () -> assertThat(second.data().resolve("data-keys")).doesNotExist());
    assertThat(second.data().resolve("superseded").toFile().list()).hasSize(1);
    requireRestored();
    assertThat(first.cli().ok(words("node inspect -f {{.Spec.Labels.zone}} m1"))).isEqualTo("a");
    Await.soon(
        "the alert",
        () -> assertThat(first.cli().run("alert", "ls").out()).contains("tokens-unconfirmed"));
    first.cli().ok("token", "confirm", tokenId);
    assertThat(first.cli().ok("token", "ls")).contains(tokenId).doesNotContain("unconfirmed");
    first.cli().ok("node", "promote", "m2");
    CLUSTER.awaitReady(3, 2);
    lastIndex = index(second);
  }

  @Test
  @Order(4)
  void atANewAddressNodesRejoinByCommand() throws Exception {
    first.cli().ok("swarm", "leave", "--force");
    second.pause();
    var address = first.address() + ":2477";
    restore(first, address).ok();
    second.resume();

    Await.soon("m2 leads the old swarm", () -> second.cli().ok("node", "ls"));

    worker.cli().ok("swarm", "rejoin", address);
    Await.soon(
        "w1 has left the old leader",
        () ->
            assertThat(first.cli().ok(words("node inspect -f {{.Status.State}} w1")))
                .isEqualTo("ready"));
    second.cli().ok("swarm", "rejoin", address);

    assertThat(second.data().resolve("raft")).doesNotExist();
    assertThat(second.data().resolve("superseded").toFile().list()).hasSize(2);
    requireRestored();
  }

  @Test
  @Order(5)
  void droppedNodesAreLockedOutAndTheirTasksPlacedAnew() throws Exception {
    first.cli().ok("swarm", "leave", "--force");
    restore(first, first.rpc(), "--drop-nodes", "--availability", "active", "--revoke-tokens").ok();
    assertThat(first.cli().ok("info")).doesNotContain("Copy:");
    assertThat(first.cli().ok("token", "ls", "--quiet")).isEmpty();

    assertThat(worker.cli().fails("swarm", "rejoin", first.rpc())).contains("join anew");
    Await.soon(
        "the tasks run on m1",
        () ->
            assertThat(Tasks.running(first, SERVICE))
                .extracting(Tasks::node)
                .containsExactly(first.id(), first.id()));
    CLUSTER.awaitReady(1, 1);
  }

  @Test
  @Order(6)
  void theRestoredSecretSealsScheduledBackups() throws Exception {
    var schedule = "swarm update --backup-schedule @yearly --backup-dir ? --backup-secret ?";
    var directory = first.directory().toString();
    assertThat(first.cli().fails(words(schedule, directory, "later"))).contains("no secret");
    assertThat(first.cli().fails(words(schedule, "here", "pass"))).contains("absolute");

    first.cli().ok(words(schedule, directory, "pass"));

    Await.soon("a backup", () -> assertThat(first.cli().ok("info")).contains("m1:" + directory));
    var made = Json.text(first.get("/swarm"), "BackupStatus.File");
    assertThat(
            worker
                .cli()
                .ok(
                    words(
                        "swarm backup-inspect -f {{.Nodes}} --passphrase-file ? ?",
                        passphrase,
                        made)))
        .isEqualTo("1");
    assertThat(first.cli().fails("secret", "rm", "pass")).contains("scheduled backups");
    first.cli().ok("swarm", "update", "--backup-rm");
    first.cli().ok("secret", "rm", "pass");
  }

  private Outcome restore(TestNode node, String address, String... options) {
    return node.cli()
        .run(
            words(
                "swarm restore --listen-addr ? --passphrase-file ? ? " + String.join(" ", options),
                address,
                passphrase,
                file.toString()));
  }

  private void requireRestored() throws Exception {
    CLUSTER.awaitReady(3, 1);
    assertThat(Tasks.awaitRunning(first, SERVICE, 2)).containsExactlyInAnyOrderElementsOf(tasks);
    assertThat(Tasks.alive(CLUSTER, SERVICE)).hasSameElementsAs(Tasks.ids(tasks));
    assertThat(first.cli().ok(words("secret ls --format {{.Name}}"))).isEqualTo("pass");
    assertThat(Json.number(first.get("/swarm"), "Restoration.Index", 0)).isGreaterThan(lastIndex);
  }

  private static long index(TestNode manager) throws Exception {
    return Await.value(
        "an index",
        Await.SOON,
        () -> {
          try (var client = manager.client()) {
            var _ = client.object("/services/" + SERVICE);
            return Optional.of(client.index()).filter(index -> index > 0);
          }
        });
  }
}
