package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Docker;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// A database's files come in by `skein cp`, and no ordinary command takes them away. The tests are
/// consecutive steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class CopyStoryTest {
  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(1, 1, "--dispatcher-heartbeat", "1m").withContainers();

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final String FOLDER = "shop_uploads-0123abcd";

  @TempDir static Path here;

  private final TestNode manager = CLUSTER.node("m1");
  private final TestNode worker = CLUSTER.node("w1");
  private final Cli cli = manager.cli();

  private Path data(String volume) {
    return worker.data().resolve("volumes").resolve(volume).resolve("_data");
  }

  private static void fill(Path file, int mebibytes) throws Exception {
    var block = new byte[1 << 20];
    var random = new Random(1);
    try (var out = Files.newOutputStream(file)) {
      for (var i = 0; i < mebibytes; i++) {
        random.nextBytes(block);
        out.write(block);
      }
    }
  }

  @Test
  @Order(1)
  void aDirectoryBecomesAVolumeOnAnotherNodeAndComesBack() throws Exception {
    var pg = Files.createDirectories(here.resolve("pg/dev")).getParent();
    fill(pg.resolve("dev/table"), 3);
    Files.createSymbolicLink(pg.resolve("out"), Path.of("/etc"));
    Files.setPosixFilePermissions(pg, PosixFilePermissions.fromString("rwx------"));
    Files.setAttribute(pg, "unix:uid", 999);

    assertThat(cli.ok(words("cp --node w1 ? volume:pg:/", pg + "/."))).contains("node w1");

    assertThat(Files.getAttribute(data("pg"), "unix:uid")).isEqualTo(999);
    assertThat(Files.getAttribute(data("pg"), "unix:mode")).isEqualTo(040700);
    assertThat(data("pg").resolve("out")).isSymbolicLink();
    cli.ok(words("cp volume:pg:/ ?", here + "/back"));
    assertThat(here.resolve("back/dev/table")).hasSameBinaryContentAs(pg.resolve("dev/table"));
    assertThat(cli.fails(words("cp volume:pg:/out/passwd ?", here.toString())))
        .contains("node w1", "no such file or directory: /out/passwd");
    assertThat(cli.fails(words("cp volume:none:/ ?", here.toString()))).contains("not found");
    assertThat(cli.ok(words("audit"))).containsPattern("volume:pg .*CopyTo=/");
  }

  @Test
  @Order(2)
  void aCopyThatFailsLeavesNoVolume() throws Exception {
    assertThat(cli.fails(words("cp --node w1 ? volume:half:/a/b", here + "/pg")))
        .contains("no such directory");
    Await.until(
        "nothing is left",
        SOON,
        () -> assertThat(worker.data().resolve("volumes/.incoming")).isEmptyDirectory());
    assertThat(data("half")).doesNotExist();
  }

  @Test
  @Order(3)
  void filesGoIntoATaskAndOutOfIt() throws Exception {
    cli.ok(words("node update --availability pause m1"));
    cli.ok(
        words(
            "service create -d --name db --init --mount src=pg,dst=/pg --mount ? ? sleep 100000",
            "src=wal-{{.Task.Slot}},dst=/wal",
            CLUSTER.image()));
    Tasks.awaitRunning(manager, "db", 1);
    cli.ok(words("node update --availability active m1"));
    var note = Files.writeString(here.resolve("note"), "hello");

    cli.ok(words("cp ? db.1:/wal/renamed", note.toString()));
    cli.ok(words("cp db:/wal/renamed ?", here.toString()));

    assertThat(data("wal-1").resolve("renamed")).hasContent("hello");
    assertThat(here.resolve("renamed")).hasContent("hello");
    assertThat(cli.ok(words("cp volume:wal-1:/renamed -"))).contains("ustar", "hello");
  }

  @Test
  @Order(4)
  void aServiceWithoutReplicasKeepsItsVolumes() throws Exception {
    var local = worker.cli();
    cli.ok(words("service scale -d db=0"));
    Await.until(
        "no task is left",
        SOON,
        () -> assertThat(data("pg").resolveSibling("users")).isEmptyDirectory());
    local.ok(words("volume create " + FOLDER));
    local.ok(words("volume create unused"));

    assertThat(local.ok(words("volume ls -q -f dangling=true")))
        .isEqualToIgnoringNewLines("unused");
    new Docker(worker).ok(words("volume prune -af"));
    assertThat(local.ok(words("volume ls -q")).lines()).containsExactly("pg", FOLDER, "wal-1");
    assertThat(local.fails(words("volume rm -f wal-1"))).contains("in use by service db");
    local.ok(words("volume rm " + FOLDER));

    // A volume that the replica lacks goes to its other data, and a stale one can be removed.
    local.ok(words("volume rm --ignore-services wal-1"));
    assertThat(cli.ok(words("cp ? volume:wal-1:/", here + "/note"))).contains("node w1");
    cli.ok(words("volume create pg"));
    cli.ok(words("cp volume:pg:/dev/table ?", here + "/in-use"));
    assertThat(here.resolve("in-use")).hasSameBinaryContentAs(here.resolve("pg/dev/table"));
    assertThat(cli.ok(words("volume prune -af"))).doesNotContain("pg");
    assertThat(cli.fails(words("volume rm pg"))).contains("m1, w1", "choose one with --node");
    assertThat(cli.fails(words("volume rm --node w1 pg"))).contains("in use by service db");
    cli.ok(words("volume rm --node m1 pg"));
  }

  @Test
  @Order(5)
  void anOldCopyCanBeRead() throws Exception {
    cli.ok(words("cp --node w1 ? volume:moved:/", here + "/note"));
    cli.ok(words("volume move moved --to m1"));
    var listed =
        cli.ok(words("volume ls --cluster -f name=moved -f node=w1 --format {{.RetiredID}}"))
            .strip();

    assertThat(cli.ok(words("cp ? -", "volume:" + listed + ":/note"))).contains("hello");
    assertThat(cli.ok(words("cp --old volume:moved:/note -"))).contains("hello");
    assertThat(cli.fails(words("cp ? ?", here + "/note", "volume:" + listed + ":/")))
        .contains("can only be read");
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = {"ArchiveTest", "CopyStoryTest#aCopyThatFailsLeavesNoVolume"})
  void aGigabyteArrivesAndAStalledCopyLeavesNoVolume() throws Exception {
    var big = Files.createDirectory(here.resolve("big"));
    fill(big.resolve("table"), 1_024);
    try (var disk = new RandomAccessFile(big.resolve("disk").toFile(), "rw")) {
      disk.setLength(1L << 27);
    }
    cli.ok(words("cp --node w1 ? volume:big:/", big + "/."));
    assertThat(Files.mismatch(big.resolve("table"), data("big").resolve("table"))).isEqualTo(-1);
    assertThat(data("big").resolve("disk")).hasSize(1L << 27);
    Files.delete(big.resolve("table"));
    cli.ok(words("cp volume:big:/table ?", big.toString()));
    assertThat(Files.mismatch(big.resolve("table"), data("big").resolve("table"))).isEqualTo(-1);
    worker.cli().ok(words("volume rm big"));

    var incoming = worker.data().resolve("volumes/.incoming");
    var copy =
        CompletableFuture.supplyAsync(
            () -> cli.fails(words("cp --node w1 ? volume:big:/", big + "/.")));
    Await.until("the copy has begun", SOON, () -> assertThat(incoming).isNotEmptyDirectory());
    worker.pause();
    try {
      assertThat(copy.get()).contains("the copy with node w1 is incomplete");
    } finally {
      worker.resume();
    }
    Await.until("nothing is left", SOON, () -> assertThat(incoming).isEmptyDirectory());
    assertThat(data("big")).doesNotExist();
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = {"VolumeStagingTest", "RestorePlanTest"})
  void oneFileComesBackFromABackupAndTheOthersStay() throws Exception {
    cli.ok(words("service scale -d db=1"));
    Tasks.awaitRunning(manager, "db", 1);
    cli.ok(words("secret create restic ?", here + "/note"));
    cli.ok(words("volume repository add nas ? --password-secret restic", here + "/nas"));
    cli.ok(words("service update -d --backup-pause-limit 2m db"));
    assertThat(cli.ok(words("service inspect --pretty db"))).containsPattern("Pause Limit:\\s+2m");
    assertThat(cli.fails(words("volume backup wal-1 --pause-limit 1h"))).contains("1s to 600s");
    cli.ok(words("volume backup wal-1"));
    cli.ok(words("exec db sh -c ?", "echo wrong >/wal/note; echo later >/wal/other"));

    assertThat(cli.fails(words("volume restore wal-1 --path other --overwrite")))
        .contains("has no other");
    assertThat(cli.ok(words("volume restore wal-1 --path /note --overwrite")))
        .contains("Restored note in wal-1");

    Tasks.awaitRunning(manager, "db", 1);
    assertThat(cli.ok(words("exec db cat /wal/note /wal/other"))).contains("hellolater");
    assertThat(cli.ok(words("cp --old volume:wal-1:/note -"))).contains("wrong");
    cli.ok(words("service update -d --backup-rm db"));
  }

  @Test
  @Order(8)
  void theCommandThatARefusalNamesMovesTheDataWithItsConstraint() throws Exception {
    cli.ok(words("node update --label-add disk=ssd w1"));
    cli.ok(
        words(
            "service create -d --name notes --init --constraint node.labels.disk==ssd --mount"
                + " src=notes,dst=/notes ? sleep 100000",
            CLUSTER.image()));
    Tasks.awaitRunning(manager, "notes", 1);
    cli.ok(words("exec notes sh -c ?", "echo kept >/notes/note"));
    assertThat(cli.fails(words("node update --move-volumes --label-rm disk w1")))
        .contains("no other node can take it");

    cli.ok(words("node update --label-add disk=ssd m1"));
    runNamedCommand(new Docker(manager).fails(words("node update --label-rm disk w1")));
    awaitNotesOn(manager);
    runNamedCommand(
        cli.fails(
            words(
                "service update --constraint-rm node.labels.disk==ssd --constraint-add"
                    + " node.role==worker notes")));
    awaitNotesOn(worker);
    cli.ok(words("service rm notes"));
  }

  private void runNamedCommand(String refusal) {
    var command = refusal.replaceFirst("(?s).*?run \"skein ([^\"]+)\".*", "$1");
    assertThat(command).contains("--move-volumes");
    cli.ok(words(command.replace("'", "")));
  }

  private void awaitNotesOn(TestNode node) throws Exception {
    Await.until(
        "the replica runs with its data on " + node.name(),
        SOON,
        () -> {
          assertThat(Tasks.running(manager, "notes")).map(Tasks::node).containsExactly(node.id());
          assertThat(cli.ok(words("exec notes cat /notes/note"))).isEqualTo("kept");
        });
  }

  @Test
  @Order(9)
  void commandsSayThatTheyStopAReplicaAndNoneAwaitsItForEver() throws Exception {
    cli.ok(words("service scale -d db=1"));
    Tasks.awaitRunning(manager, "db", 1);
    assertThat(cli.run(words("node update --availability drain w1")).err())
        .containsOnlyOnce("the drain stops db.1")
        .contains("--move-volumes");
    cli.ok(words("node update --availability active w1"));
    assertThat(cli.run(words("service update -d --constraint-add node.labels.a!=x db")).err())
        .isEmpty();
    Await.until(
        "the replica runs again",
        SOON,
        () -> assertThat(cli.ok(words("service explain db"))).contains("is as desired"));
    assertThat(worker.cli().run(words("swarm leave")).err())
        .contains("leaving stops db.1", "--move-volumes");
    assertThat(cli.run(words("node rm --force w1")).err()).contains("db.1 has its data");

    String[] waysOut = {"skein volume restore --lost w1", "skein volume abandon db.1"};
    assertThat(cli.fails(words("service scale db=1"))).contains(waysOut);
    assertThat(cli.fails(words("service update --env-add A=b db"))).contains(waysOut);
    assertThat(new Docker(manager).fails(words("service scale db=1"))).contains(waysOut);
    cli.ok(words("volume abandon db.1"));
    Tasks.awaitRunning(manager, "db", 1);
  }
}
