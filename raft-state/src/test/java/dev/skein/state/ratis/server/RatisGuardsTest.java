package dev.skein.state.ratis.server;

import static dev.skein.state.ratis.TestCluster.PATIENCE;
import static dev.skein.state.ratis.TestCluster.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.StoreException;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RegisterStateMachine;
import dev.skein.state.ratis.TestCluster;
import dev.skein.state.ratis.TestCluster.Member;
import dev.skein.state.ratis.storage.RaftDirectory;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A member copes with Ratis' defects in elections, hand-overs and closing. [RatisDefectsTest]
/// shows that Ratis still has them.
@Tag("slow")
final class RatisGuardsTest {
  @TempDir Path root;

  @Test
  void aLeaderWhoseAppenderFailsStepsDown() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      cluster.put("a", "1");
      cluster.awaitEverywhere("a", "1");
      Member leader = cluster.awaitLeader();
      long term = leader.node.term();

      RatisFaults.breakAppender(division(leader), cluster.followers().getFirst().id.id());
      cluster.put("a", "2");

      await("the step-down", () -> leader.events.contains("lost " + term));
      cluster.put("a", "3");
      cluster.awaitEverywhere("a", "3");
    }
  }

  @Test
  void writesResumeAfterAHandOverThatFailsAtOnce() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      String successor = cluster.followers().getFirst().id.id();
      var _ = RatisFaults.removeAppender(division(leader), successor);

      assertThat(leader.node.transferLeadership(successor))
          .failsWithin(PATIENCE)
          .withThrowableThat()
          .withMessageContaining("did not take over");

      cluster.put("a", "1");
      cluster.awaitEverywhere("a", "1");
    }
  }

  @Test
  void aHandOverThatRatisDoesNotBeginFailsAfterItsTimeout() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      RaftServer.Division leader = division(cluster.awaitLeader());
      String successor = cluster.followers().getFirst().id.id();
      RaftMembership membership =
          new RaftMembership(leader, () -> new StoreException.NotLeaderException(null));

      synchronized (leader) {
        assertThat(membership.transfer(successor, Duration.ofMillis(10)))
            .failsWithin(PATIENCE)
            .withThrowableThat()
            .withMessageContaining("did not take over");
      }

      cluster.put("a", "1");
    }
  }

  @Test
  void aCandidateWaitsForAStalledDiskAndFailsIfItsVoteIsNotStored() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      Member member = cluster.awaitLeader();
      long term = member.node.term();
      // Opening a named pipe blocks until it has a reader. The fsync then fails.
      Path pipe = current(cluster, member).resolve("raft-meta.tmp");
      Process mkfifo = new ProcessBuilder("mkfifo", pipe.toString()).start();
      assertThat(mkfifo.waitFor(PATIENCE) && Files.exists(pipe)).isTrue();

      RatisInternals.stepDown(division(member));
      await("the election", () -> member.node.term() > term);
      member.skip(Duration.ofHours(1));
      List<Throwable> whileStalled = List.copyOf(member.failures);
      try (InputStream reader = Files.newInputStream(pipe)) {
        assertThat(reader.read()).isNotNegative();
      }

      assertThat(whileStalled).isEmpty();
      await("the failure", () -> !member.failures.isEmpty());
      assertThat(member.failures.getFirst()).hasMessageContaining("vote could not be stored");
    }
  }

  @Test
  void aGrantedVoteIsWithheldUnlessTheFileHasIt() throws Exception {
    try (TestCluster cluster = new TestCluster(root)) {
      RaftMember self = TestCluster.reserve("m1");
      Member voter = cluster.start(self, List.of(self, TestCluster.reserve("m2")));
      RequestVoteRequestProto request =
          RequestVoteRequestProto.newBuilder()
              .setServerRequest(RatisFaults.header("m2", division(voter)))
              .setCandidateTerm(5)
              .setCandidateLastEntry(TermIndexProto.newBuilder().setTerm(4).setIndex(9))
              .build();
      ManagedChannel channel = NettyChannelBuilder.forTarget(self.address()).usePlaintext().build();
      try {
        RaftServerProtocolServiceGrpc.RaftServerProtocolServiceBlockingStub port =
            RaftServerProtocolServiceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(60, TimeUnit.SECONDS);
        assertThat(port.requestVote(request).getServerReply().getSuccess()).isTrue();

        // Ratis grants the repeated request without writing the file again.
        for (String overwritten : List.of("term=4\nvotedFor=m1\n", "")) {
          Files.writeString(current(cluster, voter).resolve("raft-meta"), overwritten);
          assertThatThrownBy(() -> port.requestVote(request))
              .hasMessageContaining("the vote is withheld");
        }
        assertThat(voter.failures).isEmpty();
      } finally {
        channel.shutdownNow();
      }
    }
  }

  @Test
  void theEvictionThreadStopsBeforeTheLogIsLockedForClosing() throws Exception {
    CompletableFuture<Boolean> isLocked;
    try (TestCluster cluster = TestCluster.of(1, root)) {
      isLocked = RatisFaults.watchEviction(division(cluster.awaitLeader()));
    }
    assertThat(isLocked).isCompletedWithValue(false);
  }

  @Test
  void closingGivesUpAfterItsLimitAndReportsWhatItWaitedFor() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      Member member = cluster.awaitLeader();
      member.machine.applying.acquire();
      try {
        var _ = member.node.propose(RegisterStateMachine.put("a", "1"));
        await("the entry", member.machine.applying::hasQueuedThreads);

        Thread closer = Thread.ofPlatform().daemon().start(member.node::close);
        await(
            "the end of the wait",
            () -> {
              member.advance(RaftLimits.CLOSING_MAX);
              return !closer.isAlive();
            });

        await("the failure", () -> !member.failures.isEmpty());
        assertThat(member.failures.getFirst())
            .hasMessageContaining("Raft to apply the committed entries and close its log");
      } finally {
        member.machine.applying.release();
      }
      RaftServer server = division(member).getRaftServer();
      await("the shutdown", () -> server.getLifeCycleState() == LifeCycle.State.CLOSED);
    }
  }

  /// The owner of a removed member deletes its state. Later versions of Ratis announce every
  /// shutdown of a group in the way that 3.3.1 announces only a removal.
  @Test
  void aShutdownOfTheGroupIsAFailureAndNotARemoval() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      Member member = cluster.awaitLeader();

      division(member).close();
      await(
          "the report",
          () -> {
            member.advance(RaftLimits.REMOVAL_NOTICE);
            return !member.failures.isEmpty() || member.events.contains("removed");
          });

      assertThat(member.events).doesNotContain("removed");
    }
  }

  /// Every JDK denies writes to the fields of a record.
  @Test
  void aDeniedWriteToAFinalFieldLeavesRatisPolling() throws Exception {
    record Updater(AwaitForSignal awaitForSignal) {}
    AwaitForSignal original = new AwaitForSignal("commits");
    Updater updater = new Updater(original);

    RatisInternals.replaceSignal(updater);

    assertThat(updater.awaitForSignal()).isSameAs(original);
  }

  private static RaftServer.Division division(Member member) {
    return member.node.server().division();
  }

  private static Path current(TestCluster cluster, Member member) throws Exception {
    return RaftDirectory.read(cluster.directory(member.id.id())).current();
  }
}
