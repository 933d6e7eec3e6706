package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.host.file.BlobStore;
import dev.skein.host.file.FileTree;
import dev.skein.model.volume.RepositoryCheck;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/// A cluster that runs `examples/guestbook` is deleted with its disks, its containerds, its
/// registry and the project's folder. One command on a new machine brings it back from an S3
/// server. The tests are consecutive steps. Needs root.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
final class RecoveryStoryTest {
  private static final String PASSWORD = "the password of the story";
  private static final String BUCKET = "s3:http://127.0.0.1:9000/backups";

  /// The new machines reach the server at another address than the backup's state names.
  private static final String MOVED = "s3:http://127.0.0.1:9001/backups";

  @TempDir private static Path directory;
  private static S3Server server;
  private static TestLab lab;
  private static String password;
  private static String keys;
  private static String baseDisk;
  private static boolean failed;

  @RegisterExtension
  static final TestExecutionExceptionHandler LOGS =
      (_, failure) -> {
        failed = true;
        for (var node : lab.nodes()) {
          System.out.println("--- " + node + "\n" + node.logFrom(0));
        }
        throw failure;
      };

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(S3Server.program().isPresent(), "no MinIO: run tools/install-packages full");
    server = new S3Server(directory.resolve("s3"));
    password = Files.writeString(directory.resolve("password"), PASSWORD + "\n").toString();
    keys = Files.writeString(directory.resolve("keys"), S3Server.KEYS).toString();
    createLab(1);
    server.serve(lab.nodes(), 9000);
  }

  private static void createLab(int workers) throws IOException {
    // A node that counted as down on a busy machine would have its tasks replaced.
    var swarm = new JsonObject();
    Json.make(swarm, "Dispatcher").addProperty("HeartbeatPeriod", Duration.ofSeconds(20).toNanos());
    lab =
        TestLab.create(
            Launcher.script(), TestLab.Plan.of(1, workers).withContainers().withSwarm(swarm));
  }

  /// Deletes every node, and starts an empty daemon on a new machine.
  private static void loseEverything() throws Exception {
    for (var node : lab.nodes()) {
      assertThat(node.logFrom(0)).doesNotContain(PASSWORD, S3Server.SECRET_KEY);
    }
    server.disconnect();
    lab.close();
    assertThat(lab.root()).doesNotExist();
    createLab(0);
    ok("swarm leave --force");
    server.serve(lab.nodes(), 9001);
  }

  @BeforeEach
  void skipAfterAFailure() {
    assumeFalse(failed, "an earlier step has failed");
  }

  @AfterAll
  static void stop() throws Exception {
    if (server != null) {
      server.close();
    }
    if (lab != null) {
      lab.close();
    }
  }

  private static LabNode manager() {
    return lab.node("m1");
  }

  private static Outcome skein(String line, String... values) {
    var outcome = new Cli("unix://" + manager().socket()).run(words(line, values));
    System.out.println(outcome);
    assertThat(outcome.out() + outcome.err()).doesNotContain(PASSWORD, S3Server.SECRET_KEY);
    return outcome;
  }

  private static String ok(String line, String... values) {
    return skein(line, values).ok().text();
  }

  private static Outcome restore(String url, String passwordFile, String keysFile, String options) {
    return skein(
        "swarm restore --advertise-addr ? --repository ? --password-file ? --keys-file ?" + options,
        manager().address(),
        url,
        passwordFile,
        keysFile);
  }

  private static Outcome restore(String options) {
    return restore(MOVED, password, keys, options);
  }

  private static String page() throws Exception {
    var url = "http://" + manager().address() + ":8000/";
    var network = "--net=" + lab.network().orElseThrow();
    var curl = words("nsenter ? curl -fsS -m 30 ?", network, url);
    return Command.run(List.of(curl), Map.of()).ok().text();
  }

  private static String lastSnapshot() throws IOException {
    return Json.text(lab.object("/swarm"), "BackupStatus.File");
  }

  @Test
  @Order(1)
  void theRepositoryGetsTheStateTheImagesAndTheVolume() throws Exception {
    var home = Files.createDirectory(directory.resolve("home"));
    var project = new Guestbook(lab, home);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var prepared =
          threads.submit(() -> {
            ok("image import ? redis:7", project.redisFiles());
            ok("secret create restic ?", password);
            ok("secret create s3 ?", keys);
            return ok(
                "volume repository add cloud ? --password-secret restic --keys-secret s3", BUCKET);
          });
      project.providePython();
      prepared.get();
    }
    project.skein(manager(), Map.of(), "stack", "deploy").ok();
    assertThat(project.sign(manager(), "Before the fire")).isTrue();
    assertThat(project.sign(lab.node("w1"), "Through the worker")).isTrue();
    ok("service create -d --name machine --vm --replicas 0 ?", lab.sandbox().orElseThrow().image());
    baseDisk = ok("service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Image}} machine");
    FileTree.delete(home);
    // The leader must get the images from the worker.
    var blobs = BlobStore.ofWorker(manager().data().resolve("worker"));
    for (var digest : blobs.list()) {
      blobs.removeUnused(digest, Instant.MAX);
    }

    ok("swarm update --backup-schedule @yearly --backup-repository cloud");
    ok("volume backup guestbook_data");

    Await.soon("the backup is made", () -> assertThat(lastSnapshot()).startsWith("cloud:"));
    assertThat(ok("info")).contains("@yearly to repository cloud", lastSnapshot());
    assertThat(skein("volume repository rm cloud").failed().err()).contains("the swarm's backups");
  }

  @Test
  @Order(2)
  void aChangeReachesTheRepositoryLongBeforeTheNextScheduledTime() throws Exception {
    var before = lastSnapshot();

    ok("secret create late ?", password);

    Await.soon(
        "the repository has the new secret",
        () -> {
          assertThat(lastSnapshot()).isNotEqualTo(before);
          assertThat(restore(BUCKET, password, keys, " --dry-run").ok().out())
              .contains("secrets: 4");
        });
  }

  @Test
  @Order(3)
  void aWrongPasswordChangesNothing() throws Exception {
    loseEverything();

    assertThat(restore(MOVED, keys, keys, "").failed().err()).contains("the password is wrong");
    assertThat(ok("info")).contains("inactive");
  }

  @Test
  @Order(4)
  void oneCommandBringsThePageBackWithItsEntries() throws Exception {
    assertThat(restore("").ok().out())
        .containsPattern("State: .* old .* services: 4")
        .containsPattern("Volume guestbook_data of guestbook_redis.1: .* old")
        .contains("Images: as old as the state; 4 with", "The swarm is back");

    assertThat(page())
        .contains("<li>Before the fire</li>", "<li>Through the worker</li>", "<button>Sign");
    assertThat(ok("secret ls")).contains("late");
    assertThat(ok("alert ls")).as("a backup that was due at once").doesNotContain("backup-failed");
  }

  @Test
  @Order(5)
  void theMachinesImageIsBackWithoutItsRegistry() {
    assertThat(baseDisk).contains("@sha256:");
    ok("service create --name proof --mode replicated-job --no-resolve-image ? true", baseDisk);
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = {"BackupRetentionTest", "BackupSelectorTest", "RestorePlanTest"})
  void replicasWaitForTheirNodesAndTheirDataUntilTheCommandIsRepeated() throws Exception {
    ok("node update --label-add disk=ssd m1");
    ok(
        "service create --name db --constraint node.labels.disk==ssd --mount src=db,dst=/d redis:7"
            + " sh -c ?",
        "echo start >> /d/starts; echo starts: $(wc -l < /d/starts); exec sleep 9999");
    ok("service create --name cache --mount src=cache,dst=/d redis:7 sleep 9999");
    ok("volume backup db");
    assertThat(ok("swarm backup --repository cloud")).contains("Saved the state and the images");
    var swarm = lab.object("/swarm");
    var copy = " --swarm " + Json.text(swarm, "ID") + "-r" + Json.text(swarm, "Restoration.Index");
    loseEverything();

    var wrong = Files.writeString(directory.resolve("wrong"), S3Server.KEYS.replace("key", "x"));
    assertThat(restore(MOVED, password, wrong.toString(), "").failed().err())
        .contains("refuses the keys");
    assertThat(restore(MOVED + "-none", password, keys, "").failed().err())
        .contains("finds no repository");
    assertThat(restore("").failed().err()).contains("several swarms: choose one with --swarm");
    assertThat(restore(copy + " --availability pause").failed().err())
        .contains("cache.1 will wait for its data", "repeat this command");
    ok("node update --availability active --label-rm disk m1");
    assertThat(restore(copy).failed().err())
        .contains("db.1 must keep waiting", "node.labels.disk==ssd", "cache.1 must keep waiting");
    assertThat(ok("volume ls -q")).doesNotContain("cache");

    ok("node update --label-add disk=ssd m1");
    ok("volume abandon cache.1");
    Await.soon("cache runs", () -> assertThat(ok("volume ls -q")).contains("cache"));
    assertThat(restore(copy).ok().out()).contains("The swarm is back");
    assertThat(page()).contains("<li>Before the fire</li>");
    Await.soon("db has its data", () -> assertThat(ok("service logs db")).contains("starts: 2"));
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = {"RestoredCopyTest", "SealedStateTest", "RepositoryKeyReconcilerTest"})
  void afterANewPasswordACopyGetsTheDataAndStartsOnlyWhatItIsAskedTo() throws Exception {
    ok("service rm db cache");
    ok("volume backup guestbook_data");
    var renewed = Files.writeString(directory.resolve("renewed"), "a renewed password").toString();
    var restic = "restic --no-cache -r ? -p ? key add --new-password-file ?";
    var variables = RepositoryCheck.s3Variables(ByteString.copyFromUtf8(S3Server.KEYS));
    var addKey = manager().inside(words(restic, MOVED, password, renewed));
    Await.soon(
        "the backup's retention has unlocked the repository",
        () -> Command.run(addKey, variables).ok());
    ok("secret create renewed ?", renewed);
    assertThat(skein("volume repository update --password-secret renewed cloud").ok().err())
        .contains("Keep the previous password");
    Await.soon(
        "the problem", () -> assertThat(skein("alert ls").out()).contains("repository-password"));
    Await.until(
        "the backups are resealed",
        Duration.ofMinutes(5),
        () -> assertThat(skein("alert ls").out()).doesNotContain("repository-password"));
    ok("swarm backup --repository cloud");
    var swarm = lab.object("/swarm");
    var name = Json.text(swarm, "ID") + "-r" + Json.text(swarm, "Restoration.Index");
    loseEverything();

    assertThat(restore(MOVED, password, keys, " --swarm " + Json.text(swarm, "ID")).failed().err())
        .contains("opens the repository, but not snapshot");
    assertThat(restore(MOVED, renewed, keys, " --copy --swarm " + name).ok().out())
        .contains("This cluster is a copy", "Restored guestbook_data");
    assertThat(ok("service ls").lines().skip(1))
        .isNotEmpty()
        .allMatch(it -> it.contains("stopped"));

    ok("stack start guestbook");
    assertThat(page()).contains("<li>Before the fire</li>");
    assertThat(skein("volume backup guestbook_data").failed().err()).contains("is a copy");
    assertThat(skein("swarm backup --repository cloud").failed().err()).contains("is a copy");
    assertThat(lastSnapshot()).isEmpty();

    ok("swarm update --end-copy");
    Await.soon("backups resume", () -> assertThat(lastSnapshot()).startsWith("cloud:"));
  }
}
