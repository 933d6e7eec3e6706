package dev.skein.chaos.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.LeaderTermsCheck;
import dev.skein.chaos.check.LeaderTermsCheck.Leadership;
import dev.skein.chaos.check.Linearizability;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.history.HistoryReader;
import dev.skein.chaos.history.OperationHistory;
import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import dev.skein.chaos.workload.ManagerEndpoint;
import dev.skein.chaos.workload.TaskMonitor;
import dev.skein.chaos.workload.Workload;
import dev.skein.chaos.workload.WorkloadSettings;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// A workload continues while managers die, hang and return, and all checks hold.
@ReleaseOnly(
    cheaper = "LinearizabilityTest",
    gateRows = {"kill the leader", "pause the leader"})
final class WorkloadStoryTest {
  private static final Duration SOON = Duration.ofMinutes(5);

  private static final String APP = "app";

  /// A node whose daemon hangs or was killed keeps its tasks until the daemon is back.
  private static final Duration OVERLAP_MAX = Duration.ofMinutes(5);

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 0);

  private static List<ManagerEndpoint> managers() {
    return CLUSTER.nodes().stream()
        .map(node -> new ManagerEndpoint(node.name(), DaemonAddress.parse(node.host())))
        .toList();
  }

  private static List<Leadership> reigns() throws IOException {
    var reigns = new ArrayList<Leadership>();
    for (var node : CLUSTER.nodes()) {
      reigns.addAll(LeaderTermsCheck.of(node.name(), Files.readAllLines(node.log())));
    }
    return reigns;
  }

  @Test
  void whatWasAcknowledgedHoldsThroughKilledAndHangingManagers(@TempDir Path directory)
      throws Exception {
    var file = directory.resolve("history.jsonl");
    var settings =
        new WorkloadSettings(
            20_261_122, WorkloadSettings.CLIENTS_PER_KEY_MAX, 50, "wl-", 3, Duration.ZERO);
    CLUSTER
        .node("m1")
        .cli()
        .ok(
            words(
                """
                service create --name ? --replicas 2 --process
                  --publish mode=host,published=18097,target=80 -- sleep 9999
                """,
                APP));
    try (var history = OperationHistory.to(file);
        var workload = Workload.start(settings, managers(), history, System::nanoTime);
        var monitor =
            TaskMonitor.start(
                managers(), APP::equals, OVERLAP_MAX, settings.answerSeconds(), System::nanoTime)) {
      assertThat(workload.awaitChanges(1_000, SOON)).isTrue();
      var killed = CLUSTER.leader();
      killed.killAll();
      assertThat(workload.awaitChanges(500, SOON)).isTrue();
      killed.start();
      hang(CLUSTER.leader(), workload);
      var follower = CLUSTER.follower();
      follower.kill();
      assertThat(workload.awaitChanges(500, SOON)).isTrue();
      follower.start();
      assertThat(workload.awaitChanges(500, SOON)).isTrue();
      CLUSTER.awaitReady(3, 3);
      workload.stopClients();
      assertThat(workload.awaitWatchers(SOON)).isTrue();
      var verdicts = workload.check(reigns(), SOON);
      assertThat(verdicts).hasSize(6).allSatisfy(WorkloadStoryTest::assertHeld);
      requireVariety(history.operations());
      assertHeld(monitor.awaitConvergence(SOON));
      assertThat(monitor.checks().verdicts()).hasSize(2).allSatisfy(WorkloadStoryTest::assertHeld);
    }
    requireToBeCaughtWhenForged(HistoryReader.read(file).operations());
  }

  /// Hangs the leader. Its clients wait, and when it resumes it still considers itself the leader
  /// for a moment.
  private static void hang(TestNode leader, Workload workload) throws Exception {
    leader.pause();
    try {
      assertThat(workload.awaitChanges(100, SOON)).isTrue();
    } finally {
      leader.resume();
    }
    assertThat(workload.awaitChanges(300, SOON)).isTrue();
  }

  private static void assertHeld(Verdict verdict) {
    assertThat(verdict).isInstanceOf(Verdict.Held.class);
  }

  /// Requires acknowledged operations of each kind, refused stale changes and some unknown
  /// outcomes. Otherwise the run proves little.
  private static void requireVariety(List<RecordedOperation> operations) {
    for (var kind : OperationKind.values()) {
      assertThat(operations)
          .as("acknowledged: " + kind)
          .anyMatch(operation ->
              operation.kind() == kind && operation.outcome() == OperationOutcome.DONE);
    }
    assertThat(operations)
        .anyMatch(operation ->
            operation.kind() == OperationKind.COMPARE_AND_SET
                && operation.outcome() == OperationOutcome.REFUSED)
        .anyMatch(operation -> operation.outcome() == OperationOutcome.UNKNOWN);
  }

  /// Forges one read, which returns content that was replaced earlier: the check must notice.
  private static void requireToBeCaughtWhenForged(List<RecordedOperation> operations) {
    var forged = new ArrayList<>(operations);
    for (var i = 0; i < forged.size(); i++) {
      var read = forged.get(i);
      var old = read.kind() == OperationKind.READ ? replacedBefore(read, operations) : null;
      if (old != null) {
        forged.set(
            i,
            new RecordedOperation(
                read.client(),
                read.key(),
                read.kind(),
                old.content(),
                0,
                OperationOutcome.DONE,
                "",
                read.index(),
                read.invokedNanos(),
                read.returnedNanos(),
                read.manager()));
        assertThat(Linearizability.check(forged)).isInstanceOf(Verdict.Violated.class);
        return;
      }
    }
    throw new AssertionError("no object was read after it had been changed twice");
  }

  private static @Nullable RecordedOperation replacedBefore(
      RecordedOperation read, List<RecordedOperation> operations) {
    var changes =
        operations.stream()
            .filter(RecordedOperation::isAcknowledgedChange)
            .filter(change -> change.key().equals(read.key()) && change.content() != null)
            .filter(change -> change.returnedNanos() < read.invokedNanos())
            .toList();
    for (var change : changes) {
      if (changes.getLast().invokedNanos() > change.returnedNanos()) {
        return change;
      }
    }
    return null;
  }
}
