package dev.skein.state.ratis.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.server.RatisLogging;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Three or five real members under random faults. A seed fixes the mix, order and length of the
/// faults, but not the timing of the members' threads.
@Tag("slow")
@Execution(ExecutionMode.CONCURRENT)
@ExtendWith(WithFaultyDisks.class)
final class RaftFaultsTest {
  private static final Duration LENGTH = Duration.ofSeconds(20);

  /// Gives more elections than the default.
  private static final RaftTiming HURRIED =
      new RaftTiming(
          Duration.ofMillis(500),
          Duration.ofMillis(900),
          RaftTiming.DEFAULT.proposal(),
          Duration.ofSeconds(10));

  static LongStream seeds() {
    long first = Long.getLong("skein.raft.first", 0);
    return LongStream.range(first, first + Long.getLong("skein.raft.seeds", 3));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void noAcknowledgedWriteIsLostAndEveryMemberCatchesUp(long seed, @TempDir Path root)
      throws Exception {
    RatisLogging.quiet();
    var random = new Random(new SplittableRandom(seed).nextLong());
    int size = seed % 3 == 2 ? 5 : 3;
    try (var cluster =
        new Cluster(root, size, seed % 2 == 0 ? RaftTiming.DEFAULT : HURRIED, random)) {
      History history = cluster.group.history();
      cluster.form();
      var faults = new Faults(cluster, new Random(random.nextLong()));
      var clients = new Clients(cluster, random, faults::crashIfOnlyAMinorityHas);
      clients.start();
      faults.run(LENGTH);
      clients.stop();

      checkAllMembers(cluster, history);

      assertThat(history.violations())
          .withFailMessage(
              () -> "seed %d: %s%n%s".formatted(seed, history.violations(), history.timeline()))
          .isEmpty();
      System.out.printf(
          "seed %d: %d members, %s, %d snapshots received%n",
          seed, size, history.summary(), cluster.snapshotsReceived());
    }
  }

  /// Without faults, the group must commit again, and all its members must reach the same state.
  private static void checkAllMembers(Cluster cluster, History history) {
    boolean agree =
        Wait.upTo(Cluster.PATIENCE)
            .every(Duration.ofMillis(100))
            .until(
                () -> cluster.leaders().stream().anyMatch(leader -> haveCaughtUp(cluster, leader)));
    if (!agree) {
      history.violation("members did not catch up", describe(cluster));
    }
  }

  private static boolean haveCaughtUp(Cluster cluster, Member leader) {
    History history = cluster.group.history();
    var node = leader.running.node();
    // An uncommitted entry of an earlier term is settled only by a commit in this one.
    if (!cluster.succeeds(leader, _ -> node.readBarrier())) {
      return false;
    }
    long index = node.lastEntry().orElseThrow().index();
    List<Integer> writes = leader.running.state().writes();
    history.checkFinal(leader.id(), writes);
    List<Member> voters = node.members().stream().map(RaftMember::id).map(cluster::member).toList();
    for (Member voter : voters) {
      if (voter.isRemoved) {
        history.violation("a member believes wrongly that it was removed", voter.id());
      } else if (voter.running != null && voter.running.node().appliedIndex() < index) {
        return false;
      }
    }
    return voters.stream()
        .filter(voter -> !voter.isRemoved)
        .map(voter -> voter.running)
        .filter(Objects::nonNull)
        .allMatch(each ->
            each.state().writes().equals(writes) && each.node().members().equals(node.members()));
  }

  private static String describe(Cluster cluster) {
    var text = new StringBuilder();
    for (Member member : cluster.members()) {
      if (member.running != null) {
        var node = member.running.node();
        text.append(
            "%n  %s: term %d, leader %s, applied %d of %s, peers %s"
                .formatted(
                    member.id(),
                    node.term(),
                    node.leader(),
                    node.appliedIndex(),
                    node.lastEntry(),
                    node.peers()));
      }
    }
    return text.toString();
  }
}
