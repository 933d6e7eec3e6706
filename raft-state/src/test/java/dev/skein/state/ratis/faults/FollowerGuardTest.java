package dev.skein.state.ratis.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.ratis.server.RatisLogging;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/// One real follower, whose log begins with the committed entry (1, 0) and continues to (1, 2).
@Tag("slow")
@Execution(ExecutionMode.CONCURRENT)
@ExtendWith(WithFaultyDisks.class)
final class FollowerGuardTest {
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  /// How long something that must not happen gets the chance to.
  private static final Duration CHANCE = Duration.ofMillis(400);

  private Member follower;
  private ScriptedLeaders leaders;

  private interface Script {
    void run() throws Exception;
  }

  @Test
  void aVoteCountsEntriesThatWaitForTheDisk(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          var fourth = leaders.append(1, 0, at(1, 3), leaders.write(1, 4));
          giveChance(fourth);

          var vote = get(leaders.requestVote(2, at(1, 3)));
          follower.disk.logStalled = false;

          assertThat(vote.getServerReply().getSuccess()).isFalse();
          assertThat(get(fourth).getResult()).isEqualTo(AppendResult.NOT_LEADER);
          assertThat(get(fourth).getTerm()).isEqualTo(2);
        });
  }

  @Test
  void aLongerRepetitionOfARequestIsStored(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          var again = leaders.append(1, 0, at(1, 2), leaders.write(1, 3), leaders.write(1, 4));
          giveChance(again);
          follower.disk.logStalled = false;

          requireDurable(again, at(1, 4));
        });
  }

  @Test
  void aRepetitionWaitsForTheFirstRequestsFlush(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          var again = leaders.append(1, 0, at(1, 2), leaders.write(1, 3));

          assertThat(giveChance(again)).as("acknowledged before the flush").isFalse();
          follower.disk.logStalled = false;
          requireDurable(again, at(1, 3));
        });
  }

  @Test
  void aHeartbeatMakesUpForALostAcknowledgement(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          assertThat(get(leaders.append(1, 0, at(1, 3))).getMatchIndex()).isNegative();
          follower.disk.logStalled = false;
          await("the flush", () -> log().getFlushIndex() == 3);

          assertThat(get(leaders.append(1, 0, at(2, 3))).getMatchIndex()).isNegative();
          requireDurable(leaders.append(1, 0, at(1, 3)), at(1, 3));
        });
  }

  @Test
  void aNewLeadersEntryReplacesOneThatWaitsForTheDisk(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          var replacing = leaders.append(2, 3, at(1, 2), leaders.write(2, 3));
          giveChance(replacing);
          follower.disk.logStalled = false;
          get(replacing);

          get(leaders.append(2, 3, at(2, 3)));

          await("entry 3", () -> node().appliedIndex() == 3);
          assertThat(follower.running.state().writes()).containsExactly(101, 102, 203);
        });
  }

  @Test
  void nothingIsAcknowledgedOrAppliedWhileATruncationIsQueued(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          queueTruncationAtEntry1();

          var again = leaders.append(2, 1, at(1, 0), leaders.write(2, 1));
          assertThat(get(leaders.append(2, 1, at(2, 1))).getMatchIndex()).isNegative();

          assertThat(giveChance(again)).as("acknowledged before the truncation").isFalse();
          assertThat(node().appliedIndex()).isZero();
          follower.disk.logStalled = false;
          requireDurable(again, at(2, 1));
        });
  }

  @Test
  void aTruncationThatFailsAcknowledgesNothing(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          queueTruncationAtEntry1();
          var again = leaders.append(2, 0, at(1, 0), leaders.write(2, 1));
          giveChance(again);

          follower.disk.logFails = true;
          follower.disk.logStalled = false;

          assertThatThrownBy(() -> get(again)).hasMessageContaining("cannot remove entry");
        });
  }

  @Test
  void aFollowerWithAFullBacklogStillResponds(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          CompletableFuture<AppendEntriesReplyProto> last = null;
          for (int first = 4; first < 5000; first += 1000) {
            var entries = IntStream.range(first, first + 1000).mapToObj(i -> leaders.write(1, i));
            last = leaders.append(1, 0, at(1, first - 1), entries.toArray(LogEntryProto[]::new));
            giveChance(last);
          }

          assertThat(get(leaders.append(1, 2, at(1, 2))).getResult())
              .isEqualTo(AppendResult.SUCCESS);
          assertThat(get(leaders.requestVote(2, at(1, 2))).getTerm()).isEqualTo(2);
          assertThat(last).isNotDone();
        });
  }

  @Test
  void aResentSnapshotBringsAConfigurationThatIsMissing(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(leaders.sendSnapshot(1, at(1, 9), leaders.configuration(1, 0)));

          get(leaders.sendSnapshot(1, at(1, 9), leaders.configuration(1, 5, "r")));

          assertThat(memberIds()).contains("r");
        });
  }

  @Test
  void noElectionBeginsWhileATruncationIsQueued(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          queueTruncationAtEntry1();
          long requests = node().server().votes().syncs();

          assertThat(get(leaders.handOver(2, at(2, 1))).getServerReply().getSuccess()).isTrue();

          assertThat(Wait.upTo(CHANCE).until(() -> node().server().votes().syncs() > requests))
              .as("asked for votes")
              .isFalse();
          follower.disk.logStalled = false;
          await("a request for votes", () -> node().server().votes().syncs() > requests);
        });
  }

  @Test
  void entriesThatAKilledProcessDidNotFlushAreFlushedAtItsStart(@TempDir Path root)
      throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          restart(false);
          assertThat(log().contains(at(1, 3))).isTrue();

          requireDurable(leaders.append(1, 0, at(1, 2), leaders.write(1, 3)), at(1, 3));
        });
  }

  @Test
  void aRequestWithoutAPreviousEntryCommitsNothingBeyondItsEntries(@TempDir Path root)
      throws Exception {
    run(
        root,
        () -> {
          restart(false);

          get(leaders.append(2, 5, null, leaders.configuration(1, 0)));

          assertThat(log().getLastCommittedIndex()).isLessThan(1);
        });
  }

  @Test
  void aConfigurationSurvivesATruncationAndALateRepetition(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(
              leaders.append(
                  2, 0, at(1, 1), leaders.write(2, 2), leaders.configuration(2, 3, "r")));
          assertThat(memberIds()).contains("r");

          get(leaders.append(2, 0, at(1, 1), leaders.write(2, 2)));
          assertThat(memberIds()).contains("r");
        });
  }

  @Test
  void aSnapshotDiscardsNoQueuedWrite(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          stallAtEntry3();
          var queued = leaders.append(1, 0, at(1, 3), leaders.write(1, 4));
          giveChance(queued);
          var snapshot = leaders.sendSnapshot(1, at(1, 9), leaders.configuration(1, 0));
          giveChance(snapshot);
          follower.disk.logStalled = false;

          assertThat(get(queued).getResult()).isEqualTo(AppendResult.SUCCESS);
          assertThat(get(snapshot).getResult()).isEqualTo(InstallSnapshotResult.SUCCESS);
          requireDurable(leaders.append(1, 9, at(1, 9), leaders.write(1, 10)), at(1, 10));
        });
  }

  @Test
  void aSnapshotOfEntriesThatTheLogHasLeavesTheLogUsable(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(leaders.sendSnapshot(1, at(1, 1), leaders.configuration(1, 0)));

          requireDurable(leaders.append(1, 2, at(1, 2), leaders.write(1, 3)), at(1, 3));
        });
  }

  @Test
  void aSnapshotReplacesEntriesThatContradictIt(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(leaders.sendSnapshot(2, at(2, 1), leaders.configuration(2, 1)));

          assertThat(get(leaders.requestVote(3, at(1, 2))).getServerReply().getSuccess())
              .as("voted for a log that lacks the snapshot's entries")
              .isFalse();
        });
  }

  @Test
  void aDeposedLeadersSnapshotChangesNoConfiguration(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(leaders.append(2, 0, at(1, 2), leaders.configuration(2, 3, "r")));

          var reply = get(leaders.sendSnapshot(1, at(1, 1), leaders.configuration(1, 0)));

          assertThat(reply.getResult()).isEqualTo(InstallSnapshotResult.NOT_LEADER);
          assertThat(memberIds()).contains("r");
        });
  }

  @Test
  void aRequestForAnotherGroupRemovesNoEntry(@TempDir Path root) throws Exception {
    run(
        root,
        () -> {
          get(leaders.append(2, 0, at(1, 0)));
          leaders.group = RaftGroupId.randomId();

          assertThat(leaders.append(2, 0, at(1, 0), leaders.write(2, 1))).failsWithin(PATIENCE);
          assertThat(log().getLastEntryTermIndex()).isEqualTo(at(1, 2));
        });
  }

  @Test
  void aNewMemberThatLosesItsLeaderWaitsForItsConfiguration(@TempDir Path root) throws Exception {
    var timing = new RaftTiming(CHANCE.dividedBy(4), CHANCE.dividedBy(2), PATIENCE, PATIENCE);
    try (var cluster = new Cluster(root, 3, timing, new Random(0));
        var member = new Member("f", cluster.group);
        var others = new ScriptedLeaders(member, cluster.group)) {
      follower = member;
      member.start(List.of());
      others.group = node().server().division().getMemberId().getGroupId();
      LogEntryProto.Builder withoutIt = others.configuration(1, 0).toBuilder();
      withoutIt.getConfigurationEntryBuilder().removePeers(0);
      get(others.append(1, 0, null, withoutIt.build()));

      assertThat(Wait.upTo(CHANCE.multipliedBy(4)).until(() -> member.isRemoved))
          .as("took itself for removed")
          .isFalse();

      get(others.append(1, 0, at(1, 0), others.configuration(1, 1)));
      assertThat(get(others.requestVote(2, at(1, 1))).getServerReply().getSuccess()).isTrue();
    }
  }

  private void run(Path root, Script script) throws Exception {
    RatisLogging.quiet();
    // The follower must not stand for election between a script's requests.
    var timing = new RaftTiming(PATIENCE, PATIENCE.plusSeconds(1), PATIENCE, PATIENCE);
    try (var cluster = new Cluster(root, 3, timing, new Random(0));
        var member = new Member("f", cluster.group);
        var others = new ScriptedLeaders(member, cluster.group)) {
      follower = member;
      leaders = others;
      member.start(others.members);
      others.group = node().server().division().getMemberId().getGroupId();
      get(others.append(1, 0, null, others.configuration(1, 0)));
      get(others.append(1, 0, at(1, 0), others.write(1, 1), others.write(1, 2)));
      await("entry 0", () -> node().appliedIndex() == 0);
      script.run();
    }
  }

  private void stallAtEntry3() {
    follower.disk.logStalled = true;
    var _ = leaders.append(1, 0, at(1, 2), leaders.write(1, 3));
    await("the fsync of entry 3", () -> follower.disk.isWaiting());
  }

  private void queueTruncationAtEntry1() {
    stallAtEntry3();
    var _ = leaders.append(2, 0, at(1, 0), leaders.write(2, 1));
    await("entry (2, 1)", () -> log().contains(at(2, 1)));
  }

  /// Requires an acknowledgement of the entry, and that a power cut then leaves it in the log.
  private void requireDurable(CompletableFuture<AppendEntriesReplyProto> reply, TermIndex entry)
      throws IOException {
    assertThat(get(reply).getResult()).isEqualTo(AppendResult.SUCCESS);
    assertThat(get(reply).getMatchIndex()).isEqualTo(entry.getIndex());
    restart(true);
    assertThat(log().getLastEntryTermIndex()).isEqualTo(entry);
  }

  private void restart(boolean powerCut) throws IOException {
    follower.crash(powerCut, () -> -1); // A generator that drops every unsynced byte.
    follower.start(List.of());
    leaders.reconnect();
  }

  private RaftNode node() {
    return follower.running.node();
  }

  private RaftLog log() {
    return node().server().division().getRaftLog();
  }

  private List<String> memberIds() {
    return node().members().stream().map(RaftMember::id).toList();
  }

  private static TermIndex at(int term, int index) {
    return TermIndex.valueOf(term, index);
  }

  private static boolean giveChance(CompletableFuture<?> reply) {
    return Wait.upTo(CHANCE).until(reply::isDone);
  }

  private static <T> T get(CompletableFuture<T> reply) {
    return reply.orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
  }

  private static void await(String what, Wait.Condition<RuntimeException> condition) {
    Wait.upTo(PATIENCE).require(what, AssertionError::new, condition);
  }
}
