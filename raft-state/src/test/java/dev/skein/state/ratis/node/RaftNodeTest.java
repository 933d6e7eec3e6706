package dev.skein.state.ratis.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.StoreException;
import dev.skein.state.StoreException.NotLeaderException;
import dev.skein.state.StoreException.TooLargeException;
import dev.skein.state.StoreException.UnavailableException;
import dev.skein.state.ratis.LogPosition;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftStorageException;
import dev.skein.state.ratis.RegisterStateMachine;
import dev.skein.state.ratis.TestCluster;
import dev.skein.state.ratis.TestCluster.Member;
import dev.skein.state.ratis.commit.AppliedRecord;
import dev.skein.state.ratis.read.TermService;
import dev.skein.state.ratis.storage.OfflineRaftState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Execution(ExecutionMode.CONCURRENT)
@Tag("slow")
final class RaftNodeTest {
  @TempDir Path root;

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 5})
  void aGroupElectsOneLeaderAndReplicates(int size) throws Exception {
    try (TestCluster cluster = TestCluster.of(size, root)) {
      assertThat(cluster.put("a", "1").result()).isEqualTo("");
      assertThat(cluster.put("a", "2").result()).isEqualTo("1");
      cluster.awaitEverywhere("a", "2");

      Member leader = cluster.awaitLeader();
      TestCluster.await("the event", () -> !leader.events.isEmpty());
      assertThat(leader.events.getLast()).isEqualTo("leader " + leader.node.term());
      assertThat(leader.node.peers()).hasSize(size).filteredOn(PeerStatus::leader).hasSize(1);
      for (Member follower : cluster.followers()) {
        assertThat(follower.node.leader()).contains(leader.id.id());
        assertThatThrownBy(() -> follower.node.propose(new byte[1]).get(60, TimeUnit.SECONDS))
            .cause()
            .isInstanceOfSatisfying(
                NotLeaderException.class,
                refused -> assertThat(refused.leader()).isEqualTo(leader.id.id()));
      }
    }
  }

  @Test
  void aRemovedMemberWhoseShutdownIsSlowDoesNotFail() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member slow = cluster.followers().getFirst();
      slow.machine.applying.acquire();
      try {
        cluster.put("a", "1");
        TestCluster.await("the entry", slow.machine.applying::hasQueuedThreads);
        TestCluster.await(
            "all answers",
            () ->
                cluster.awaitLeader().node.peers().stream()
                    .allMatch(peer -> Boolean.TRUE.equals(peer.reachable())));
        cluster.awaitLeader().node.removePeer(slow.id.id()).get(60, TimeUnit.SECONDS);
        TestCluster.await("the shutdown", () -> !slow.node.server().division().getInfo().isAlive());
        slow.skip(RaftLimits.REMOVAL_NOTICE.multipliedBy(2));
        assertThat(slow.failures).isEmpty();
      } finally {
        slow.machine.applying.release();
      }
      TestCluster.await("the removal", () -> slow.events.contains("removed"));
      assertThat(slow.failures).isEmpty();
    }
  }

  @Test
  void anExceptionInARatisThreadEndsTheDaemonOnlyUntilTheMemberHasFailed() throws Exception {
    List<Throwable> fatal = new CopyOnWriteArrayList<>();
    ThreadGroup daemon =
        new ThreadGroup("daemon") {
          @Override
          public void uncaughtException(Thread thread, Throwable cause) {
            fatal.add(cause);
          }
        };
    FutureTask<TestCluster> start = new FutureTask<>(() -> TestCluster.of(1, root));
    Thread.ofPlatform().group(daemon).start(start);
    try (TestCluster cluster = start.get(60, TimeUnit.SECONDS)) {
      Member leader = cluster.awaitLeader();
      var division = leader.node.server().division();
      Thread committer =
          Thread.getAllStackTraces().keySet().stream()
              .filter(thread -> thread.getName().endsWith("-LeaderStateImpl"))
              .filter(thread -> daemon.parentOf(thread.getThreadGroup()))
              .findFirst()
              .orElseThrow();
      var handler = committer.getUncaughtExceptionHandler();
      var bug = new IllegalStateException("a bug");
      var inPool = new IllegalStateException("a bug in a shared pool");

      handler.uncaughtException(committer, bug);
      division.getStateMachine().event().notifyLogFailed(new IOException("No space left"), null);
      TestCluster.await("the failure", () -> !leader.failures.isEmpty());
      handler.uncaughtException(committer, new IllegalStateException("the log is closed"));
      handler.uncaughtException(Thread.currentThread(), inPool);

      assertThat(fatal).containsExactly(bug, inPool);
    }
  }

  @Test
  void evenASoleLeaderStepsDownAfterAPauseWithoutRatisPauseMonitor() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      Member leader = cluster.awaitLeader();
      long term = leader.node.term();
      TestCluster.await("the event", () -> leader.events.contains("leader " + term));
      // Those of other tests' members run for a moment.
      TestCluster.await(
          "the end of the pause monitor",
          () ->
              Thread.getAllStackTraces().keySet().stream()
                  .noneMatch(thread -> thread.getName().startsWith("JvmPauseMonitor")));

      // The watch does not measure the moment in which it looks.
      TestCluster.await(
          "the step-down",
          () -> {
            leader.skip(Duration.ofSeconds(10));
            return leader.events.contains("lost " + term);
          });

      cluster.put("a", "1");
      assertThat(leader.node.term()).isGreaterThan(term);
    }
  }

  @Test
  void aSoleMemberThatIsElectedBeforeItsStartReturnsIsToldThatItLeads() throws Exception {
    // Ratis logs here, on the starting thread, once its group runs and its port is open.
    Logger listening = Logger.getLogger("org.apache.ratis.grpc.server.GrpcServicesImpl");
    try (TestCluster cluster = new TestCluster(root)) {
      RaftMember self = TestCluster.reserve("m1");
      Member sole = new Member(cluster.config(self, List.of(self)), cluster.keyring);
      cluster.members.put(self.id(), sole);
      Thread starter = Thread.currentThread();
      listening.setFilter(line -> {
        if (Thread.currentThread() == starter && line.getMessage().contains("listening on")) {
          TestCluster.await("the leader's first entry", () -> sole.node.appliedIndex() >= 0);
        }
        return false;
      });
      listening.setLevel(Level.INFO);
      sole.node.start();
      assertThat(sole.node.appliedIndex()).as("the election came first").isNotNegative();

      TestCluster.await("the event", () -> sole.events.contains("leader " + sole.node.term()));
    } finally {
      listening.setLevel(null);
      listening.setFilter(null);
    }
  }

  @Test
  void idleFollowersGoOnGettingHeartbeats() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      cluster.put("a", "1");
      cluster.awaitEverywhere("a", "1");
      Member leader = cluster.awaitLeader();
      long term = leader.node.term();
      var role = leader.node.server().division().getInfo();
      long idleSince = role.getRoleInfoProto().getRoleElapsedTimeMs();

      TestCluster.await(
          "answers after a whole election timeout without entries",
          () -> {
            var now = role.getRoleInfoProto();
            assertThat(leader.node.isLeader()).isTrue();
            long idle = now.getRoleElapsedTimeMs() - idleSince;
            return now.getLeaderInfo().getFollowerInfoList().stream()
                .allMatch(follower ->
                    idle - follower.getLastRpcElapsedTimeMs() > cluster.electionTimeout.toMillis());
          });

      assertThat(cluster.members.values()).allMatch(member -> member.node.term() == term);
    }
  }

  @Test
  void votesAreMadeDurableBeforeTheyCount() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      assertThat(leader.node.server().votes().syncs()).isPositive();
      assertThat(cluster.followers())
          .anyMatch(follower -> follower.node.server().votes().syncs() > 0);
    }
  }

  @Test
  void manyWritersShareEntriesAndGetTheirOwnResults() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      List<CompletableFuture<AppliedRecord>> answers = new ArrayList<>();
      for (int i = 0; i < 2000; i++) {
        answers.add(leader.node.propose(RegisterStateMachine.put("counter", Integer.toString(i))));
      }
      long entries = 0;
      long last = -1;
      for (int i = 0; i < answers.size(); i++) {
        AppliedRecord applied = answers.get(i).get(60, TimeUnit.SECONDS);
        assertThat(applied.result()).isEqualTo(i == 0 ? "" : Integer.toString(i - 1));
        assertThat(applied.index()).isGreaterThanOrEqualTo(last);
        entries += applied.index() > last ? 1 : 0;
        last = applied.index();
      }
      assertThat(entries).isLessThan(1000);
      cluster.awaitEverywhere("counter", "1999");
    }
  }

  @Test
  void aMemberKnowsTheLastEntryOfItsLog() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      long index = cluster.put("k", "v").index();
      Member only = cluster.awaitLeader();
      assertThat(only.node.lastEntry()).contains(new LogPosition(only.node.term(), index));
    }
  }

  @Test
  void underLoadEitherFollowerMayStop() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      int writes = 0;
      for (Member follower : cluster.followers()) {
        for (int i = 0; i < 60; i++) {
          if (i == 30) {
            cluster.stop(follower);
          }
          cluster.put("count", Integer.toString(++writes));
        }
        cluster.restart(follower.id.id());
        cluster.awaitEverywhere("count", Integer.toString(writes));
      }
    }
  }

  @Test
  void whenTheLeaderDiesAnotherAcknowledgesAndNothingIsLost() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      for (int i = 0; i < 20; i++) {
        cluster.put("k" + i, "v");
      }
      Member dead = cluster.awaitLeader();
      cluster.stop(dead);
      cluster.put("after", "1");
      Member next = cluster.awaitLeader(dead.id.id());
      assertThat(next.machine.values()).hasSize(21);
      TestCluster.await("the event", () -> dead.events.getLast().startsWith("lost "));

      Member back = cluster.restart(dead.id.id());
      TestCluster.await("catching up", () -> back.machine.get("after").equals("1"));
      assertThat(back.machine.values()).isEqualTo(next.machine.values());
    }
  }

  @Test
  void aRestartOfAllKeepsEverything() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      for (int i = 0; i < 50; i++) {
        cluster.put("k" + i, "v" + i);
      }
      cluster.stopAll();
      for (String id : List.of("m1", "m2", "m3")) {
        cluster.restart(id);
      }
      cluster.put("again", "1");
      cluster.awaitEverywhere("again", "1");
      for (Member member : cluster.members.values()) {
        assertThat(member.machine.values()).hasSize(51).containsEntry("k49", "v49");
      }
    }
  }

  @Test
  void aMemberThatMissedPurgedEntriesCatchesUpBySnapshot() throws Exception {
    TestCluster cluster = new TestCluster(root);
    try (cluster) {
      cluster.bootstrap(3);
      Member away = cluster.followers().getFirst();
      cluster.put("first", "1");
      cluster.stop(away);
      // Purging drops whole closed segments, and keeps 500 entries.
      String filler = "x".repeat(20_000);
      for (int i = 0; i < 1600; i++) {
        cluster.put("k" + i % 100, filler + i);
      }
      // Another one may lead by now: a leader whose disk hangs hands over.
      Member leader = cluster.awaitLeader(away.id.id());
      cluster.putAndSnapshot("full", "1", List.of(leader));
      TestCluster.await("the purge", () -> !hasSegmentFromZero(leader));

      Member back = cluster.restart(away.id.id());
      TestCluster.await("catching up", () -> back.machine.get("k99").equals(filler + 1599));
      assertThat(back.machine.restores()).isPositive();
      TestCluster.await("a durable receipt", () -> back.node.durableReceipts() > 0);
      assertThat(leader.node.durableReceipts()).isZero();
      cluster.put("last", "1");
      TestCluster.await("following on", () -> back.machine.get("last").equals("1"));
      assertThat(back.machine.values()).isEqualTo(leader.machine.values());
      assertThat(back.failures).isEmpty();

      // The member must also restart from the installed snapshot.
      cluster.stop(back);
      Member again = cluster.restart(away.id.id());
      TestCluster.await("being back", () -> again.machine.get("last").equals("1"));
    }
  }

  private boolean hasSegmentFromZero(Member member) {
    try (Stream<Path> files = Files.walk(root.resolve(member.id.id()))) {
      return files.anyMatch(file ->
          file.getFileName().toString().startsWith("log_0-")
              || file.getFileName().toString().equals("log_inprogress_0"));
    } catch (IOException | UncheckedIOException changing) {
      return true;
    }
  }

  @Test
  void membersAreAddedRemovedAndHandLeadershipOverUnderLoad() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      cluster.put("load", "0");
      AtomicBoolean loading = new AtomicBoolean(true);
      Thread load =
          Thread.ofVirtual()
              .start(() -> {
                for (int i = 1; loading.get(); i++) {
                  cluster.put("load", Integer.toString(i));
                }
              });
      try {
        for (String id : List.of("m2", "m3")) {
          Member joined = cluster.joiner(id);
          cluster.awaitLeader().node.addPeer(joined.id).get(60, TimeUnit.SECONDS);
        }
        assertThat(cluster.awaitLeader().node.members()).hasSize(3);
        for (String id : List.of("m2", "m3", "m1")) {
          TestCluster.await(id + " winning its election", () -> cluster.handsOver(id));
          TestCluster.await(id + " leading", () -> cluster.awaitLeader().id.id().equals(id));
        }
        // A new leader removes nobody before enough of the others have answered it.
        TestCluster.await(
            "all answers",
            () ->
                cluster.awaitLeader().node.peers().stream()
                    .allMatch(peer -> Boolean.TRUE.equals(peer.reachable())));
        cluster.awaitLeader().node.removePeer("m2").get(60, TimeUnit.SECONDS);
        Member removed = cluster.member("m2");
        TestCluster.await("the removal", () -> removed.events.contains("removed"));
        assertThat(removed.failures).isEmpty();
        cluster.stop(removed);
        cluster.members.remove("m2");
        assertThat(cluster.awaitLeader().node.members()).hasSize(2);
      } finally {
        loading.set(false);
        load.join();
      }
      cluster.put("end", "1");
      cluster.awaitEverywhere("end", "1");
      assertThat(cluster.members.values()).allMatch(member -> member.failures.isEmpty());
    }
  }

  @Test
  void aMemberThatJoinedIsNotTakenForRemovedWhenItReadsItsLogAgain() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      for (String id : List.of("m2", "m3")) {
        Member joined = cluster.joiner(id);
        cluster.awaitLeader().node.addPeer(joined.id).get(60, TimeUnit.SECONDS);
      }
      for (int round = 0; round < 3; round++) {
        cluster.stopAll();
        for (String id : List.of("m1", "m2", "m3")) {
          cluster.restart(id);
        }
        cluster.put("round", Integer.toString(round));
        cluster.awaitEverywhere("round", Integer.toString(round));
        assertThat(cluster.members.values())
            .allSatisfy(member -> assertThat(member.events).doesNotContain("removed"));
      }
    }
  }

  @Test
  void removingWhatWouldLoseTheQuorumIsRefused() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      List<Member> followers = cluster.followers();
      Member dead = followers.get(0);
      cluster.stop(dead);
      Member alive = followers.get(1);
      TestCluster.await(
          "the silence of one and the answer of the other",
          () ->
              Boolean.FALSE.equals(status(leader, dead).reachable())
                  && Boolean.TRUE.equals(status(leader, alive).reachable()));
      assertThatThrownBy(() -> leader.node.removePeer(alive.id.id()).get(60, TimeUnit.SECONDS))
          .cause()
          .isInstanceOf(UnavailableException.class)
          .hasMessageContaining("quorum");
      leader.node.removePeer(dead.id.id()).get(60, TimeUnit.SECONDS);
      assertThat(leader.node.members()).hasSize(2);
    }
  }

  @Test
  void aNewLeaderDoesNotTakeADeadMemberForReachable() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member dead = cluster.awaitLeader();
      cluster.stop(dead);
      Member leader = cluster.awaitLeader();
      Member other =
          cluster.followers().stream().filter(each -> each != dead).findFirst().orElseThrow();
      TestCluster.await(
          "the silence of one and the answer of the other",
          () -> {
            Boolean reachable = status(leader, dead).reachable();
            assertThat(reachable).isNotEqualTo(true);
            return Boolean.FALSE.equals(reachable)
                && Boolean.TRUE.equals(status(leader, other).reachable());
          });
    }
  }

  private static PeerStatus status(Member observer, Member member) {
    return observer.node.peers().stream()
        .filter(peer -> peer.member().equals(member.id))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void withoutQuorumProposalsAndReadsFailWithinTheirDeadline() throws Exception {
    TestCluster cluster = new TestCluster(root);
    try (cluster) {
      cluster.proposalTimeout = Duration.ofSeconds(2);
      cluster.bootstrap(3);
      Member leader = cluster.awaitLeader();
      cluster.followers().forEach(cluster::stop);
      CompletableFuture<AppliedRecord> write =
          leader.node.propose(RegisterStateMachine.put("a", "1"));
      CompletableFuture<Long> read = leader.node.readBarrier();
      assertThatThrownBy(() -> write.get(60, TimeUnit.SECONDS))
          .isInstanceOf(ExecutionException.class)
          .cause()
          .isInstanceOf(StoreException.class);
      assertThatThrownBy(() -> read.get(60, TimeUnit.SECONDS))
          .cause()
          .isInstanceOf(StoreException.class);
      assertThat(leader.machine.get("a")).isEmpty();
    }
  }

  /// gRPC's own back-off would delay reconnecting to a member that was away.
  @Test
  void withoutAQuorumTheOthersAreDialledAgainAndAgainUntilALeaderIsElected() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member alone = cluster.awaitLeader();
      Member back = cluster.followers().getFirst();
      Member away = cluster.followers().getLast();
      cluster.stop(back);
      // Only a member that has stored this can be elected, and it must reach the others for their
      // votes.
      cluster.put("missed", "1");
      cluster.stop(away);
      cluster.members.remove(away.id.id());
      TestCluster.await(
          "the others are dialled anew", () -> alone.node.server().reconnections() >= 2);
      cluster.restart(back.id.id());
      cluster.awaitLeader();
      cluster.awaitEverywhere("missed", "1");
    }
  }

  @Test
  void aReadBarrierSeesEveryWriteAcknowledgedBefore() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      for (int i = 0; i < 100; i++) {
        AppliedRecord applied = cluster.put("k", Integer.toString(i));
        assertThat(leader.node.readBarrier().get(60, TimeUnit.SECONDS))
            .isGreaterThanOrEqualTo(applied.index());
        assertThat(leader.machine.get("k")).isEqualTo(Integer.toString(i));
      }
    }
  }

  @Test
  void readBarriersWriteNothingWhileAMajorityAnswers() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      cluster.put("k", "1");
      // The first term request waits for its connection, and after a slow one an entry confirms the
      // read.
      TestCluster.await("a read without an entry", () -> readsWithoutEntry(leader.node));
      cluster.stop(cluster.followers().getFirst());
      TestCluster.await("a read of two members", () -> readsWithoutEntry(leader.node));
    }
  }

  private static boolean readsWithoutEntry(RaftNode leader) {
    long before = leader.appliedIndex();
    leader.readBarrier().join();
    return leader.appliedIndex() == before;
  }

  @Test
  void aMemberTellsItsTermOnlyWhenItIsTheOneThatWasAsked() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root);
        TermService asking = new TermService("m9", () -> null, null, System::nanoTime)) {
      Member member = cluster.awaitLeader();
      TestCluster.await(
          "its term", () -> answer(asking, member.id).equals("" + member.node.term()));
      RaftMember former = new RaftMember("m0", member.id.host(), member.id.port());
      TestCluster.await("its refusal", () -> answer(asking, former).contains("this is m1, not m0"));
    }
  }

  /// A member's term, or the reason for no answer: on a busy machine, connecting may take longer
  /// than the time for an answer.
  private static String answer(TermService asking, RaftMember member) {
    try {
      return asking.term(member).join().toString();
    } catch (CompletionException e) {
      return String.valueOf(e.getCause());
    }
  }

  @Test
  void aForcedNewClusterKeepsTheDataOfItsOnlyMember() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      for (int i = 0; i < 30; i++) {
        cluster.put("k" + i, "v");
      }
      cluster.awaitEverywhere("k29", "v");
      cluster.stopAll();
      Member survivor = cluster.members.values().iterator().next();
      cluster.members.clear();
      OfflineRaftState.forceNewCluster(
          cluster.directory(survivor.id.id()), survivor.id, cluster.keyring);
      Member alone = cluster.start(survivor.id, List.of());
      cluster.put("after", "1");
      assertThat(alone.machine.values()).hasSize(31);
      assertThat(alone.node.members()).containsExactly(survivor.id);

      Member joined = cluster.joiner("m9");
      alone.node.addPeer(joined.id).get(60, TimeUnit.SECONDS);
      cluster.awaitEverywhere("after", "1");
      assertThat(joined.machine.values()).hasSize(31);
    }
  }

  @Test
  void aRunningDirectoryIsNotForced() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      Member only = cluster.awaitLeader();
      assertThatThrownBy(() ->
              OfflineRaftState.forceNewCluster(
                  cluster.directory(only.id.id()), only.id, cluster.keyring))
          .isInstanceOf(RaftStorageException.class)
          .hasMessageContaining("in use");
    }
  }

  @Test
  void recordsAreRefusedAboveTheirLimitAndTakenAtIt() throws Exception {
    try (TestCluster cluster = TestCluster.of(3, root)) {
      Member leader = cluster.awaitLeader();
      byte[] largest = new byte[RaftLimits.RECORD_BYTES_MAX];
      largest[1] = '=';
      leader.node.propose(largest).get(60, TimeUnit.SECONDS);
      assertThatThrownBy(
              () -> leader.node.propose(new byte[largest.length + 1]).get(60, TimeUnit.SECONDS))
          .cause()
          .isInstanceOf(TooLargeException.class)
          .hasMessageContaining(Integer.toString(largest.length + 1));
      assertThat(leader.node.isLeader()).isTrue();
    }
  }

  @Test
  void aTakenPortIsAnExceptionThatNamesIt() throws Exception {
    try (TestCluster cluster = TestCluster.of(1, root)) {
      RaftMember taken = cluster.awaitLeader().id;
      RaftMember second = new RaftMember("m2", taken.host(), taken.port());
      assertThatThrownBy(() -> cluster.start(second, List.of(second)))
          .isInstanceOf(IOException.class)
          .hasMessageContaining(taken.host() + ":" + taken.port());
      cluster.put("still", "1");
    }
  }
}
