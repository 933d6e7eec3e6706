package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Each task of a database adds a row to its volume, and logs all rows.
abstract class ProjectDataStory extends ContainerLabStory {
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final String VOLUME = AnonymousVolumes.name("keep_db.1", "/db");
  private static final String SCRIPT =
      "printf %s $ROW >>/db/rows; echo rows=$(cat /db/rows).; trap exit TERM; sleep 100000 & wait";

  @TempDir static Path directory;

  private static String image() {
    return lab.sandbox().orElseThrow().image();
  }

  private static String file(String service, String row, String mount) throws Exception {
    var text =
        """
        services:
          %s:
            image: %s
            restart: always
            network_mode: host
            command: [sh, -c, '%s']
            environment: [ROW=%s]
            volumes: [%s]
            deploy: {update_config: {monitor: 1ms}}
        volumes: {data: {}}
        """
            .formatted(service, image(), SCRIPT.replace("$", "$$"), row, mount);
    return Files.writeString(directory.resolve("compose.yaml"), text).toString();
  }

  private static void awaitRows(String service, String rows) throws Exception {
    Await.until(
        service + " has the rows " + rows,
        SOON,
        () -> assertThat(skein("service logs --raw ?", service)).contains("rows=" + rows + "."));
  }

  @AfterAll
  static void removeTheStack() {
    skein("stack rm keep");
  }

  @Test
  @Order(1)
  void theAnonymousVolumeOfARunningTaskIsTakenOverAndHandedOn() throws Exception {
    // A service that discards gets the volume that earlier releases gave every task.
    skein(
        "service create -d --name keep_db --label com.docker.stack.namespace=keep -e ROW=a"
            + " --volume-discard --mount target=/db ? sh -c ?",
        image(),
        SCRIPT);
    awaitRows("keep_db", "a");

    skein("stack deploy -c ? keep", file("db", "b", "/db"));
    awaitRows("keep_db", "ab");
    Await.until(
        "the replica has a claim",
        SOON,
        () ->
            assertThat(skein("volume ls --cluster").lines())
                .anyMatch(line ->
                    line.contains(VOLUME) && line.replace(VOLUME, "").contains("keep_db.1")));
  }

  @Test
  @Order(2)
  @ReleaseOnly(cheaper = {"ProjectDataTest", "VolumeInventoryTest"})
  void itOutlivesScalingPruningARestartAndAMove() throws Exception {
    var home = skein("service ps --filter desired-state=running --format {{.Node}} keep_db");
    skein("service scale keep_db=0");
    var node = new Cli("unix://" + lab.node(home).socket());
    node.ok("volume", "prune", "--force");
    // For the next step. No command shows when a node has told the managers of an empty volume,
    // but w1 takes part in the move below, and reports all its volumes after each change.
    new Cli("unix://" + lab.node("w1").socket()).ok("volume", "create", "keep_data");
    lab.node(home).kill();
    lab.node(home).start();
    skein("stack deploy -c ? keep", file("db", "c", "/db"));
    awaitRows("keep_db", "abc");
    Await.soon(
        "both nodes answer the leader again",
        () -> assertThat(manager.run("volume", "ls", "--cluster").ok().err()).isEmpty());

    skein("volume move ? --to ?", VOLUME, home.equals("m1") ? "w1" : "m1");
    awaitRows("keep_db", "abcc");
  }

  @Test
  @Order(3)
  @ReleaseOnly(cheaper = "ProjectDataTest")
  void aServiceFindsAVolumeMadeByHandAndItsSuccessorFindsTheData() throws Exception {
    skein("stack deploy --prune --accept-losses prune -c ? keep", file("old", "d", "data:/db"));
    assertThat(skein("service ps --format {{.Node}} keep_old")).isEqualTo("w1");

    var renamed = file("new", "e", "data:/db");
    assertThat(manager.run("stack", "deploy", "-c", renamed, "keep").err())
        .contains("keep_old is no longer in the file", "--prune");
    assertThat(manager.run("stack", "deploy", "--prune", "-c", renamed, "keep").failed().err())
        .contains("removes service keep_old, which has data", "--accept-losses prune");
    skein("stack deploy --prune --accept-losses prune -c ? keep", renamed);
    awaitRows("keep_new", "de");
    skein("stack rollback keep");
    awaitRows("keep_old", "ded");
  }

  /// A job adds the version to the data, and each task of `app` logs its version and the data.
  private static String versioned(String version) throws Exception {
    var text =
        """
        x-common: &common
          image: %s
          network_mode: host
          environment: [V=%s]
          volumes: [schema:/db]
        services:
          migrate:
            <<: *common
            command: [sh, -c, 'printf $$V >>/db/rows']
          app:
            <<: *common
            restart: always
            command: [sh, -c, 'echo rows=$$V:$$(cat /db/rows).; trap exit TERM; sleep 100000 & wait']
            depends_on: {migrate: {condition: service_completed_successfully}}
            deploy: {update_config: {monitor: 1ms}}
        volumes: {schema: {}}
        """
            .formatted(image(), version);
    return Files.writeString(directory.resolve("compose.yaml"), text).toString();
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = "StackCheckpointTest")
  void aRollbackWithTheCheckpointUndoesAMigration() throws Exception {
    skein("stack deploy --prune --accept-losses prune -c ? keep", versioned("1"));
    skein("stack deploy --checkpoint -c ? keep", versioned("2"));
    awaitRows("keep_app", "2:12");
    assertThat(skein("stack history keep")).containsPattern(" until 20");

    var result = manager.run("stack", "rollback", "--checkpoint", "keep");

    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err()).containsOnlyOnce("volume keep_schema loses all that was written");
    Await.until(
        "each version has seen only its own data",
        SOON,
        () ->
            assertThat(skein("service logs --raw keep_app").lines())
                .containsExactlyInAnyOrder("rows=1:1.", "rows=2:12.", "rows=1:1."));

    skein("volume discard ?", skein("volume checkpoints -q keep_app"));
    var task = skein("service ps -q --filter desired-state=running keep_app");
    assertThat(manager.fails("stack", "rollback", "--checkpoint", "keep"))
        .contains("nothing was changed");
    assertThat(skein("service ps -q --filter desired-state=running keep_app")).isEqualTo(task);
  }

  /// Each task adds its stack's row to a named volume, and logs all rows.
  private static String copied(String row, String node) throws Exception {
    var text =
        """
        services:
          db:
            image: %s
            restart: always
            network_mode: none
            command: [sh, -c, '%s']
            environment: [ROW=%s]
            volumes: [rows:/db]
            deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.hostname==%s]}}
        volumes: {rows: {}}
        """
            .formatted(image(), SCRIPT.replace("$", "$$"), row, node);
    return Files.writeString(directory.resolve("compose.yaml"), text).toString();
  }

  @Test
  @Order(5)
  void aStackStartsOnACopyOfAnotherNodesDataAndIsRefreshedOnlyWithConsent() throws Exception {
    try {
      skein("stack deploy -c ? live", copied("p", "m1"));
      awaitRows("live_db", "p");
      var task = skein("service ps -q live_db");

      assertThat(skein("stack deploy --data-from live -c ? trial", copied("s", "w1")))
          .contains("create volume trial_rows on w1 from live_rows", "The copied data is from");
      awaitRows("trial_db", "ps");

      var file = copied("t", "w1");
      assertThat(manager.fails("stack", "deploy", "--data-from", "live", "-c", file, "trial"))
          .contains("replaces that in volume trial_rows", "--accept-losses data");
      skein("stack deploy --data-from live --accept-losses data -c ? trial", file);
      awaitRows("trial_db", "pt");

      assertThat(skein("service ps -q live_db")).isEqualTo(task);
      assertThat(skein("exec live_db cat /db/rows")).isEqualTo("p");
      Await.soon(
          "the temporary checkpoints are gone",
          () -> assertThat(skein("volume checkpoints -q live_db")).isEmpty());
    } finally {
      var _ = manager.run("stack", "rm", "live", "trial");
    }
  }
}
