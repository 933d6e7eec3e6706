package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.time.Duration;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A virtual machine's kept disk has a standby. The machine moves to it, and fails over to the
/// next.
@NeedsRoot
@ReleaseOnly(cheaper = {"StandbyRoundsTest", "VmFreezeTest"})
final class VmStandbyStoryTest {
  private static final Logger LOG = LoggerFactory.getLogger(VmStandbyStoryTest.class);
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Pattern ROUND = Pattern.compile("old; round ([0-9]+)");

  @Test
  void theGuestKeepsItsLinesInAMoveAndInAFailover() throws IOException {
    try (var lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 2).withContainers())) {
      lab.onNote(note -> LOG.info("{}", note));
      try (var guest = new WritingGuest(lab)) {
        play(lab, guest);
      }
    }
  }

  private static void play(TestLab lab, WritingGuest guest) throws IOException {
    var first = lab.node(lab.skein("service ps --format {{.Node}} ledger").strip());
    var second = lab.node(first.name().equals("w1") ? "w2" : "w1");
    lab.skein("service update -d --standby-every 2s --standby-failover ledger");
    awaitRounds(lab, second);
    guest.requireSurvival();
    var repository = lab.skein("service ls --format {{.Image}}").strip().replaceAll(":[^:/]+$", "");
    lab.await(
        "the standby's node has the image",
        SOON,
        () -> lab.skein("--host unix://" + second.socket() + " image ls").contains(repository));

    lab.skein("volume move ledger --to", second.name());
    guest.awaitSuccessor();
    guest.stopWriting();
    awaitRounds(lab, first);

    second.cutPower();
    guest.awaitSuccessor();
    assertThat(WritingGuest.qemus(first)).hasSize(1);

    // The lab can clean up only after a node whose disk is mounted.
    second.start();
    awaitRounds(lab, second);
    assertThat(WritingGuest.qemus(second)).isEmpty();
    lab.note(lab.skein("volume jobs"));
  }

  /// Waits until the standby has an instant that is later than this call.
  private static void awaitRounds(TestLab lab, LabNode standby) throws IOException {
    var wanted = Pattern.compile(standby + ", [0-9]+s old").asPredicate();
    lab.await(standby + " has a round", SOON, () -> wanted.test(lab.skein("volume ls --cluster")));
    var before = round(lab);
    lab.await("further rounds are complete", SOON, () -> round(lab) >= before + 3);
    lab.note(lab.skein("volume jobs"));
  }

  private static long round(TestLab lab) throws IOException {
    var shown = ROUND.matcher(lab.skein("volume jobs"));
    return shown.find() ? Long.parseLong(shown.group(1)) : 0;
  }
}
