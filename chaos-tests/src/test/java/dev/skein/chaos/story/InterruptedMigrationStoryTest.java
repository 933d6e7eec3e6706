package dev.skein.chaos.story;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.story.HeldMigration.Moment;
import dev.skein.cli.dev.DevNode;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Whatever dies at whatever moment of a migration, the guest never runs twice, and no write that
/// it has flushed is lost. The cases share a guest for as long as it lives.
///
/// The variable `SKEIN_CASES` selects cases by a regular expression, such as `switched: target`.
@NeedsRoot
@ReleaseOnly(
    cheaper = {
      "VmStory#aMigrationFailsWhenTheSourcesDaemonIsKilledAndTheGuestRunsOn",
      "MigrationStateTest",
      "QemuMigratorTest",
      "SimulatedClusterTest"
    })
final class InterruptedMigrationStoryTest {
  private static final Logger LOG = LoggerFactory.getLogger(InterruptedMigrationStoryTest.class);
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Pattern CASES =
      Pattern.compile(System.getenv().getOrDefault("SKEIN_CASES", ""));

  /// A daemon that restarts on a busy machine keeps its tasks.
  private static final String PATIENT = "{Dispatcher: {HeartbeatPeriod: 20000000000}}";

  /// What dies. A node loses its power, and with it what it has not flushed.
  private enum Victim {
    TARGET_DAEMON,
    SOURCE_DAEMON,
    TARGET_QEMU,
    TARGET_NODE,
    SOURCE_QEMU,
    SOURCE_NODE
  }

  private interface Trouble {
    void make(HeldMigration migration) throws IOException;
  }

  private record Case(Moment moment, String what, Trouble trouble) {
    String name() {
      return (moment + ": " + what).toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  private TestLab lab;
  private WritingGuest guest;
  private LabNode leader;

  @TestFactory
  Stream<DynamicTest> theGuestRunsOnceAndKeepsItsWrites() {
    var cases = new ArrayList<Case>();
    for (var moment : Moment.values()) {
      cases.add(new Case(moment, "leader", this::killLeader));
    }
    for (var victim : Victim.values()) {
      for (var moment : Moment.values()) {
        cases.add(new Case(moment, victim.name(), held -> kill(held, moment, victim)));
      }
    }
    for (var moment : List.of(Moment.COPYING, Moment.UNREPORTED)) {
      cases.add(new Case(moment, "cancel", this::cancel));
    }
    for (var moment : List.of(Moment.MEMORY, Moment.UNREPORTED)) {
      cases.add(new Case(moment, "scale to 0", this::scaleToZero));
    }
    cases.add(new Case(Moment.COPYING, "full disk", this::fillDisk));
    cases.removeIf(each -> !CASES.matcher(each.name()).find());
    assertThat(cases).as("the cases that SKEIN_CASES selects").isNotEmpty();
    return cases.stream().map(each -> DynamicTest.dynamicTest(each.name(), () -> run(each)));
  }

  /// The case after a failure gets a new lab.
  private void run(Case each) throws IOException {
    try {
      if (lab == null) {
        var swarm = JsonParser.parseString(PATIENT).getAsJsonObject();
        lab =
            TestLab.create(
                Launcher.script(), TestLab.Plan.of(3, 2).withContainers().withSwarm(swarm));
        lab.onNote(note -> LOG.info("{}", note));
        guest = new WritingGuest(lab);
      }
      play(each);
    } catch (IOException | RuntimeException | AssertionError e) {
      LOG.error("{} has failed", each.name(), e);
      removeLab();
      throw e;
    }
  }

  private void play(Case each) throws IOException {
    lab.note("---- " + each.name());
    lab.await(ClusterCondition.ready(), SOON);
    leader = lab.leader(SOON);
    var migration = HeldMigration.towards(lab, each.moment());
    try {
      migration.hold(each.moment());
      if (each.moment() == Moment.SWITCHED) {
        // The connection waits until the source hears of the switch.
        guest.awaitLineOn(migration.target);
      }
      lab.note("held");
      each.trouble().make(migration);
    } finally {
      migration.release();
    }
    lab.await(ClusterCondition.ready(), SOON);
    lab.await(ClusterCondition.converged(WritingGuest.NAME), SOON);
    var further = new HeldMigration(lab, 0).awaitEnd();
    assertThat(further.getPhase()).as(further.getMessage()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    guest.requireSurvival();
    lab.note("passed: " + each.name());
  }

  @AfterEach
  void removeLab() throws IOException {
    try (var _ = lab;
        var _ = guest) {
      lab = null;
      guest = null;
    }
  }

  private void kill(HeldMigration migration, Moment moment, Victim victim) throws IOException {
    var onSource = victim.name().startsWith("SOURCE");
    var node = onSource ? migration.source : migration.target;
    switch (victim) {
      case SOURCE_DAEMON, TARGET_DAEMON -> node.kill();
      case SOURCE_QEMU, TARGET_QEMU -> DevNode.signal("KILL", WritingGuest.qemus(node));
      case SOURCE_NODE, TARGET_NODE -> node.cutPower();
    }
    migration.release();
    if (victim == Victim.TARGET_NODE && moment.compareTo(Moment.UNCOMMITTED) < 0) {
      // The guest does not wait for the target's return.
      migration.job.await("fails", job -> job.getPhase() == VOLUME_JOB_PHASE_FAILED);
      guest.awaitWrites();
    }
    node.start();
    migration.release();
    var ended = migration.awaitEnd();
    // In between, the news of the death races with the target's report.
    if (moment == Moment.SWITCHED) {
      assertThat(ended.getPhase()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    } else if (moment == Moment.COPYING || moment == Moment.MEMORY) {
      assertThat(ended.getPhase()).isEqualTo(VOLUME_JOB_PHASE_FAILED);
    }
    var hitsOwner = onSource == (ended.getPhase() == VOLUME_JOB_PHASE_FAILED);
    if (hitsOwner && !victim.name().endsWith("DAEMON")) {
      guest.awaitSuccessor();
    } else {
      if (victim == Victim.SOURCE_NODE || victim == Victim.SOURCE_QEMU) {
        // The source would have relayed the connection, but has removed the ended task's network.
        guest.reconnect();
      }
      guest.requireSurvival();
    }
  }

  /// Another manager must complete the job.
  private void killLeader(HeldMigration migration) throws IOException {
    leader.kill();
    migration.release();
    var ended = migration.awaitEnd();
    assertThat(ended.getPhase()).as(ended.getMessage()).isEqualTo(VOLUME_JOB_PHASE_DONE);
    leader.start();
    if (leader.equals(lab.managers().getFirst())) {
      guest.reconnect();
    }
    guest.requireSurvival();
  }

  private void cancel(HeldMigration migration) throws IOException {
    lab.skein("volume cancel", migration.job.id());
    requireUndone(migration);
    guest.requireSurvival();
  }

  private void scaleToZero(HeldMigration migration) throws IOException {
    lab.skein("service scale -d", WritingGuest.NAME + "=0");
    requireUndone(migration);
    lab.await(
        "the machine has stopped", SOON, () -> WritingGuest.qemus(migration.source).isEmpty());
    lab.skein("service scale -d", WritingGuest.NAME + "=1");
    guest.awaitSuccessor();
  }

  private void fillDisk(HeldMigration migration) throws IOException {
    var filling = migration.target.data().resolve("filling");
    LabDisk.fill(filling);
    migration.release();
    requireUndone(migration);
    guest.requireSurvival();
    Files.delete(filling);
  }

  private void requireUndone(HeldMigration migration) throws IOException {
    migration.job.await("fails", job -> job.getPhase() == VOLUME_JOB_PHASE_FAILED);
    migration.release();
    migration.awaitEnd();
  }
}
