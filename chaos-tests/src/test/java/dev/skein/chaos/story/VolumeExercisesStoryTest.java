package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.FileTree;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.Part;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/// The exercises with a database, played as their hints say, on five isolated nodes. Needs root.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(cheaper = {"ExerciseScoreTest", "LabTest"})
class VolumeExercisesStoryTest {

  private static final Duration PATIENCE = Duration.ofMinutes(4);
  private static final String SUBMIT = "chaos exercise submit";

  private static Path root;
  private static Laptop laptop;

  @BeforeAll
  static void start() throws Exception {
    root = Part.createTempDirectory("skein-exercises");
    laptop = new Laptop(root);
    laptop.start();
    skein("dev up --isolated").ok();
  }

  @AfterAll
  static void stop() throws Exception {
    try {
      skein("dev down").ok();
    } finally {
      laptop.close();
    }
    FileTree.delete(root);
  }

  private static Outcome skein(String words) throws IOException, InterruptedException {
    return laptop.skein(words.split(" "));
  }

  /// Repeats a command until it prints a text, and returns its output.
  private static String awaitText(String words, String text) throws Exception {
    return Await.value(
        words + " prints " + text,
        PATIENCE,
        () -> Optional.of(assertThat(skein(words).text()).contains(text).actual()));
  }

  private static void assertThatTheClusterIsWhole() throws Exception {
    assertThat(skein("node ls --format {{.Status}},{{.Availability}}").ok().lines())
        .hasSize(5)
        .containsOnly("Ready,Active");
    assertThat(skein("service ls -q").ok().text()).isEmpty();
    assertThat(skein("volume repository ls").ok().text()).doesNotContain("exercise-db");
  }

  @Test
  @Order(1)
  void aLostDatabaseCountsAsBackOnlyWithItsRecords() throws Exception {
    skein("chaos exercise start lost-database --seed 1").ok();
    skein(SUBMIT + " --predict 30").ok();
    var lost =
        awaitText("dev ps", "stopped")
            .lines()
            .filter(line -> line.contains("stopped"))
            .findFirst()
            .orElseThrow()
            .substring(0, 2);
    awaitText(SUBMIT, "the database does not answer");
    awaitText("node ls", "Down");
    skein("volume restore --lost " + lost).ok();
    assertThat(awaitText(SUBMIT + " --diagnosis b", "of 100 points"))
        .containsPattern("goal +30 of 30")
        .containsPattern("The backup was [1-9][0-9]+ s old")
        .containsPattern("has lost [1-9][0-9]* of the");
    assertThatTheClusterIsWhole();
  }

  @Test
  @Order(2)
  void fiveNodesBecomeThreeWithoutAFailedRequestOrALostRecord() throws Exception {
    skein("chaos exercise start five-into-three").ok();
    skein(SUBMIT + " --predict 0").ok();
    awaitText(SUBMIT, "5 machines are on");
    var plan = "swarm consolidate --by usage --min-history 1m";
    Await.until(
        "the plan empties both workers",
        PATIENCE,
        () -> assertThat(skein(plan).ok().text()).containsPattern("w1 .*emptied.*\nw2 .*emptied"));
    assertThat(skein(plan + " --apply").ok().text()).contains("may be switched off:", "records-");
    skein("dev kill w1 w2").ok();
    assertThat(awaitText(SUBMIT + " --diagnosis c", "of 100 points"))
        .containsPattern("goal +30 of 30")
        .contains("0.0 was predicted, it was 0.0", "has lost 0 of the");
    assertThatTheClusterIsWhole();
  }

  @Test
  @Order(3)
  void switchingOffAMachineWithReplicasFailsForGood() throws Exception {
    skein("chaos exercise start five-into-three").ok();
    skein("dev kill w1 w2").ok();
    assertThat(awaitText(SUBMIT, "of 100 points"))
        .contains("was switched off while it had replicas")
        .containsPattern("goal +0 of 30");
    assertThatTheClusterIsWhole();
  }

  @Test
  @Order(4)
  void aDatabaseFailsOverAndItsLastRecordsAreRescued() throws Exception {
    skein("chaos exercise start database-fails-over --seed 1").ok();
    // The volumes of the earlier exercises are listed with the same replica.
    var volume =
        awaitText("service inspect exercise-db", "records-")
            .replaceFirst("(?s).*(records-[0-9]+).*", "$1");
    skein(SUBMIT + " --predict 30").ok();
    awaitText("node ls", "Down");
    awaitText(SUBMIT, "the database does not answer");
    var told = skein("volume failover --force " + volume).ok().out();
    var copy = told.replaceFirst("(?s).*cp --old volume:(\\p{XDigit}{12}):.*", "$1");
    assertThat(awaitText(SUBMIT + " --diagnosis c", "of 100 points"))
        .containsPattern("goal +30 of 30")
        .containsPattern("diagnosis +15 of 15")
        .containsPattern("The standby was [1-9][0-9] s old")
        .containsPattern("has lost [1-9][0-9]* of the");
    Await.until(
        "the node is back", PATIENCE, VolumeExercisesStoryTest::assertThatTheClusterIsWhole);
    var rescued = root.resolve("rescued");
    Await.until(
        "the former owner has an old copy",
        PATIENCE,
        () -> skein("cp --old volume:%s:/records %s".formatted(copy, rescued)).ok());
    assertThat(rescued).isNotEmptyFile();
  }
}
