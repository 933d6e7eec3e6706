package dev.skein.state.ratis.server;

import static dev.skein.state.ratis.TestCluster.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.skein.state.ratis.TestCluster;
import dev.skein.state.ratis.server.PlainRatis.Gate;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.protocol.exceptions.LeaderSteppingDownException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIndex;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.ProtoUtils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Each test asserts a defect of plain Ratis that Skein works around. If one fails after an
/// upgrade, Ratis may have fixed the defect: `docs/internals/ratis.md` names the workaround.
@Tag("slow")
final class RatisDefectsTest {
  /// How long a test waits for something that must never happen.
  private static final Duration NEVER = Duration.ofMillis(500);

  @TempDir Path root;

  /// RATIS-2644.
  @Test
  void anEntryIsAcknowledgedAfterAVoteThatIgnoredIt() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division follower = startWithOneEntry(ratis);
      Gate flush = ratis.holdFlushes();
      var _ = append(follower, entry(1, 0), entry(1, 1));
      flush.awaitReached();
      Future<AppendEntriesReplyProto> queued = append(follower, entry(1, 1), entry(1, 2));

      RequestVoteRequestProto vote =
          RequestVoteRequestProto.newBuilder()
              .setServerRequest(RatisFaults.header("m3", follower))
              .setCandidateTerm(2)
              .setCandidateLastEntry(TermIndex.valueOf(1, 1).toProto())
              .build();
      assertThat(follower.getRaftServer().requestVote(vote).getServerReply().getSuccess()).isTrue();
      flush.open();

      assertThat(get(queued).getResult()).isEqualTo(AppendResult.SUCCESS);
    }
  }

  @Test
  void aLongerResendIsAcknowledgedAndDropped() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division follower = startWithOneEntry(ratis);
      Gate flush = ratis.holdFlushes();
      var _ = append(follower, entry(1, 0), entry(1, 1));
      flush.awaitReached();

      Future<AppendEntriesReplyProto> resend =
          append(follower, entry(1, 0), entry(1, 1), entry(1, 2));
      flush.open();

      assertThat(get(resend).getMatchIndex()).isEqualTo(2);
      assertThat(follower.getRaftLog().getLastEntryTermIndex().getIndex()).isEqualTo(1);
    }
  }

  /// RATIS-2906.
  @Test
  void afterATruncationAWriteCompletesBeforeItsFlush() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftLog log = startWithOneEntry(ratis).getRaftLog();
      Gate earlierFlush = ratis.holdFlushes();
      var _ = log.append(List.of(entry(1, 1)));
      earlierFlush.awaitReached();

      // The futures are those of the truncation and of the two entries.
      List<CompletableFuture<Long>> writes = log.append(List.of(entry(2, 1), entry(2, 2)));
      Gate flush = ratis.holdFlushes();
      earlierFlush.open();
      flush.awaitReached();

      assertThat(writes.get(1)).isCompletedWithValue(1L);
    }
  }

  /// RATIS-2902.
  @Test
  void aSnapshotDiscardsQueuedWrites() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division follower = startWithOneEntry(ratis);
      RaftLog log = follower.getRaftLog();
      Gate flush = ratis.holdFlushes();
      var _ = log.append(List.of(entry(1, 1)));
      flush.awaitReached();
      CompletableFuture<Long> queued = log.append(List.of(entry(1, 2))).getFirst();

      // Stands in for loading the snapshot, which Ratis awaits before it closes.
      RatisFaults.<RaftLogIndex>read(updater(follower), "appliedIndex")
          .setUnconditionally(5, _ -> {});
      var _ = log.onSnapshotInstalled(5);
      flush.open();

      assertNeverCompletes(queued);
    }
  }

  @Test
  void anAppendThatTruncatesForgetsItsOwnConfiguration() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division follower = startWithOneEntry(ratis);
      var _ = get(append(follower, entry(1, 0), entry(1, 1)));

      var _ = get(append(follower, entry(1, 0), configuration(follower, 2, 1)));

      assertThat(follower.getRaftLog().get(1).hasConfigurationEntry()).isTrue();
      assertThat(follower.getRaftConf().getLogEntryIndex()).isLessThan(1);
    }
  }

  @Test
  void aRepeatedAppendForgetsALaterConfiguration() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division follower = startWithOneEntry(ratis);
      var _ = get(append(follower, entry(1, 0), entry(1, 1)));
      var _ = get(append(follower, entry(1, 1), configuration(follower, 1, 2)));
      assertThat(follower.getRaftConf().getLogEntryIndex()).isEqualTo(2);

      var _ = get(append(follower, entry(1, 0), entry(1, 1)));

      assertThat(follower.getRaftLog().get(2).hasConfigurationEntry()).isTrue();
      assertThat(follower.getRaftConf().getLogEntryIndex()).isLessThan(2);
    }
  }

  /// RATIS-2821.
  @Test
  void anAppenderThrowsIfAReplyRaisesItsNextIndex() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division leader = ratis.startLeader();
      var _ = get(write(leader));
      var _ = get(write(leader));
      awaitIdle(leader, "m2");
      LogAppender stopped = RatisFaults.removeAppender(leader, "m2");
      LogAppender racing =
          new GrpcLogAppender(leader, stopped.getLeaderState(), stopped.getFollower()) {
            @Override
            public long getHeartbeatWaitTimeMs() {
              return TestCluster.PATIENCE.toMillis();
            }

            @Override
            public TermIndex getPrevious(long nextIndex) {
              getFollower().updateNextIndex(2);
              return super.getPrevious(nextIndex);
            }
          };

      // A late reply to the stopped appender may also move the index, and spoil one attempt.
      await(
          "the appender's exception",
          () -> {
            racing.getFollower().setNextIndex(1);
            Throwable thrown = catchThrowable(() -> racing.newAppendEntriesRequest(0, false));
            return String.valueOf(thrown).contains("but firstIndex = 2");
          });
    }
  }

  @Test
  void aRestartedAppenderTreatsItsVoterAsAJoiningMember() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division leader = ratis.startLeader();
      awaitIdle(leader, "m2");
      LogAppender broken = RatisFaults.appenders(leader, "m2").getFirst();

      RatisFaults.breakAppender(leader, "m2");
      var _ = get(write(leader));
      await(
          "the restart",
          () -> RatisFaults.appenders(leader, "m2").stream().anyMatch(a -> !a.equals(broken)));
      awaitIdle(leader, "m2");

      LogAppender restarted = RatisFaults.appenders(leader, "m2").getFirst();
      assertThat(RatisFaults.<Boolean>read(restarted.getFollower(), "caughtUp")).isFalse();
    }
  }

  /// RATIS-2834.
  @Test
  void writesAreRefusedAfterAHandOverThatFailsAtOnce() throws Exception {
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      RaftServer.Division leader = ratis.startLeader();
      var _ = RatisFaults.removeAppender(leader, "m2");
      TransferLeadershipRequest request =
          new TransferLeadershipRequest(
              ClientId.randomId(),
              leader.getId(),
              leader.getMemberId().getGroupId(),
              1,
              RaftPeerId.valueOf("m2"),
              1);

      Future<RaftClientReply> handOver = leader.getRaftServer().transferLeadershipAsync(request);
      await("the failure", handOver::isDone);

      assertThat(get(write(leader)).getException()).isInstanceOf(LeaderSteppingDownException.class);
    }
  }

  /// RATIS-2645.
  @Test
  void aCandidateThatCannotStoreItsVoteIsStuck() throws Exception {
    try (PlainRatis ratis = new PlainRatis(1, root)) {
      RaftServer.Division member = startAndStepDown(ratis);
      Path current = member.getRaftStorage().getStorageDir().getCurrentDir().toPath();
      Files.createDirectories(current.resolve("raft-meta.tmp").resolve("obstacle"));

      PlainRatis.stand(member);

      Object election =
          RatisFaults.<AtomicReference<?>>read(RatisFaults.read(member, "role"), "leaderElection")
              .get();
      var _ = get(RatisFaults.<Future<?>>read(Objects.requireNonNull(election), "stopped"));
      assertThat(RatisInternals.isStuckCandidate(member)).isTrue();
    }
  }

  /// RATIS-2761.
  @Test
  void anElectionChangesTheTermWithoutTheMembersLock() throws Exception {
    try (PlainRatis ratis = new PlainRatis(1, root)) {
      RaftServer.Division member = startAndStepDown(ratis);
      long term = member.getInfo().getCurrentTerm();

      synchronized (member) {
        PlainRatis.stand(member);
        await("a new term", () -> member.getInfo().getCurrentTerm() > term);
      }
      await("a leader", member.getInfo()::isLeaderReady);
    }
  }

  /// RATIS-2719.
  @Test
  void closingWaitsForTheEvictionThreadUnderTheLogsLock() throws Exception {
    CompletableFuture<Boolean> isLocked;
    try (PlainRatis ratis = new PlainRatis(3, root)) {
      isLocked = RatisFaults.watchEviction(ratis.startFollower());
    }
    assertThat(isLocked).isCompletedWithValue(true);
  }

  /// RATIS-2731.
  @Test
  void closingNeverEndsIfAnEntryFailsMeanwhile() throws Exception {
    try (PlainRatis ratis = new PlainRatis(1, root)) {
      RaftServer.Division member = ratis.startLeader();
      Object updater = updater(member);
      Gate apply = ratis.holdApplies();
      var _ = write(member);
      apply.awaitReached();
      CompletableFuture<Void> closed =
          CompletableFuture.runAsync(member::close, Thread::startVirtualThread);
      AtomicReference<?> stopIndex = RatisFaults.read(updater, "stopIndex");
      await("the request to stop", () -> stopIndex.get() != null);

      apply.fail();
      try {
        assertNeverCompletes(closed);
      } finally {
        endLoop(updater);
      }
      get(closed);
    }
  }

  @Test
  void aSignalBeforeTheWaitIsLost() throws Exception {
    AwaitForSignal commits = new AwaitForSignal("commits");
    commits.signal();
    assertThat(commits.await(1, TimeUnit.MILLISECONDS)).isFalse();
  }

  private static Object updater(RaftServer.Division member) {
    Supplier<?> updater =
        RatisFaults.read(RatisFaults.read(member, "state"), "stateMachineUpdater");
    return Objects.requireNonNull(updater.get());
  }

  private static void endLoop(Object updater) throws IllegalAccessException {
    Field state = RatisFaults.field(updater.getClass(), "state");
    state.set(
        updater,
        Arrays.stream(state.getType().getEnumConstants())
            .filter(constant -> constant.toString().equals("STOP"))
            .findFirst()
            .orElseThrow());
  }

  private static RaftServer.Division startWithOneEntry(PlainRatis ratis) throws Exception {
    RaftServer.Division follower = ratis.startFollower();
    AppendEntriesRequestProto first = request(follower, entry(1, 0)).build();
    assertThat(follower.getRaftServer().appendEntries(first).getResult())
        .isEqualTo(AppendResult.SUCCESS);
    await("the flush", () -> follower.getRaftLog().getFlushIndex() == 0);
    return follower;
  }

  private static RaftServer.Division startAndStepDown(PlainRatis ratis) throws Exception {
    RaftServer.Division member = ratis.startLeader();
    RatisInternals.stepDown(member);
    await("the step-down", member.getInfo()::isFollower);
    return member;
  }

  private static void awaitIdle(RaftServer.Division leader, String follower) {
    await(
        "all entries on " + follower,
        () ->
            RatisFaults.appenders(leader, follower).getFirst().getFollower().getMatchIndex()
                == leader.getRaftLog().getNextIndex() - 1);
  }

  /// Returns once Ratis has accepted the request, which comes from the leader of the entries' term.
  private static Future<AppendEntriesReplyProto> append(
      RaftServer.Division follower, LogEntryProto previous, LogEntryProto... entries)
      throws IOException {
    return ((RaftServerAsynchronousProtocol) follower)
        .appendEntriesAsync(
            request(follower, entries)
                .setPreviousLog(TermIndex.valueOf(previous).toProto())
                .build());
  }

  private static AppendEntriesRequestProto.Builder request(
      RaftServer.Division follower, LogEntryProto... entries) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(RatisFaults.header("m2", follower))
        .setLeaderTerm(entries[0].getTerm())
        .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
        .addAllEntries(List.of(entries));
  }

  private static LogEntryProto entry(long term, long index) {
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setStateMachineLogEntry(
            StateMachineLogEntryProto.newBuilder()
                .setClientId(ClientId.emptyClientId().toByteString())
                .setCallId(index))
        .build();
  }

  private static LogEntryProto configuration(RaftServer.Division member, long term, long index) {
    return entry(term, index).toBuilder()
        .setConfigurationEntry(
            RaftConfigurationProto.newBuilder()
                .addAllPeers(ProtoUtils.toRaftPeerProtos(member.getGroup().getPeers())))
        .build();
  }

  private static Future<RaftClientReply> write(RaftServer.Division leader) throws IOException {
    return leader
        .getRaftServer()
        .submitClientRequestAsync(
            RaftClientRequest.newBuilder()
                .setClientId(ClientId.randomId())
                .setServerId(leader.getId())
                .setGroupId(leader.getMemberId().getGroupId())
                .setMessage(Message.valueOf("a"))
                .setType(RaftClientRequest.writeRequestType())
                .build());
  }

  private static void assertNeverCompletes(Future<?> future) {
    assertThatThrownBy(() -> future.get(NEVER.toMillis(), TimeUnit.MILLISECONDS))
        .isInstanceOf(TimeoutException.class);
  }

  private static <T> T get(Future<T> future) throws Exception {
    return future.get(60, TimeUnit.SECONDS);
  }
}
