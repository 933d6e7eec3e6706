package dev.skein.state.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.state.ratis.TestCluster.Member;
import dev.skein.state.seal.Keyring;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/// No election timeout passes in these groups, once they have had a leader.
@Execution(ExecutionMode.CONCURRENT)
@Tag("slow")
final class FastFailoverTest {
  @TempDir Path root;

  private static TestCluster patient(Path root) {
    TestCluster cluster = new TestCluster(root, Keyring.of(1, Map.of(1, new byte[32])));
    cluster.electionTimeout = Duration.ofHours(1);
    return cluster;
  }

  /// Begins with one member, because a split vote would not be repeated for an hour.
  private static void grow(TestCluster cluster, int size) throws Exception {
    cluster.bootstrap(1);
    RaftNode founder = cluster.awaitLeader().node;
    for (int i = 2; i <= size; i++) {
      founder.addPeer(cluster.joiner("m" + i).id).get(60, TimeUnit.SECONDS);
    }
  }

  /// A member in a process of its own, until its input ends. Arguments: directory, id and address.
  static final class Mortal {
    private Mortal() {}

    public static void main(String[] words) throws Exception {
      patient(Path.of(words[0])).start(RaftMember.parse(words[1], words[2]), List.of());
      // A request for votes has a second, and a lost election would not be repeated for an hour.
      // On a busy machine, a process's first call takes longer, so a group of its own makes that.
      try (TestCluster warm = patient(Path.of(words[0], "warm"))) {
        grow(warm, 2);
      }
      IO.println("started");
      var _ = System.in.readAllBytes();
      Runtime.getRuntime().halt(0);
    }
  }

  private Process startMortal(RaftMember member) throws IOException {
    return new ProcessBuilder(
            ProcessHandle.current().info().command().orElseThrow(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Mortal.class.getName(),
            root.toString(),
            member.id(),
            member.address())
        .redirectError(root.resolve("mortal.log").toFile())
        .start();
  }

  @Test
  void aLeaderWhoseProcessIsKilledIsReplacedWithoutATimeout() throws Exception {
    RaftMember mortal = TestCluster.reserve("m0");
    Process process = startMortal(mortal);
    try (TestCluster cluster = patient(root)) {
      grow(cluster, 2);
      cluster.put("before", "1");
      assertThat(process.inputReader().readLine()).isEqualTo("started");
      RaftNode first = cluster.awaitLeader().node;
      first.addPeer(mortal).get(60, TimeUnit.SECONDS);
      long last = cluster.put("added", "1").index();
      first.transferLeadership(mortal.id()).get(60, TimeUnit.SECONDS);
      awaitStored(cluster, last + 1); // The new leader's first entry.

      process.destroyForcibly();

      cluster.put("after", "1");
      assertThat(cluster.awaitLeader().machine.values()).containsKeys("before", "added");
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  @Test
  void aMemberThatIsWrongAboutTheLeaderDoesNotDeposeIt() throws Exception {
    try (TestCluster cluster = patient(root)) {
      grow(cluster, 3);
      awaitStored(cluster, cluster.put("k", "1").index());
      Member leader = cluster.awaitLeader();
      long term = leader.node.term();
      RaftNode doubter = cluster.followers().getFirst().node;
      RatisServer server = doubter.server();
      AtomicInteger reconnections = new AtomicInteger();
      FastFailover failover =
          new FastFailover(server::division, reconnections::incrementAndGet, RaftTiming.DEFAULT);

      // A port that accepts, as that of a busy or paused leader does.
      failover.replace(server.division(), leader.id);
      assertThat(doubter.leader()).contains(leader.id.id());
      assertThat(reconnections).hasValue(0);

      // A port that refuses, as behind a firewall that rejects this member alone.
      long votes = server.votes().syncs();
      failover.replace(server.division(), TestCluster.reserve(leader.id.id()));
      assertThat(reconnections).as("no back-off of an earlier outage delays the votes").hasValue(1);
      TestCluster.await("a request for votes", () -> server.votes().syncs() > votes);
      TestCluster.await("its defeat", () -> server.division().getInfo().isFollower());

      awaitStored(cluster, cluster.put("k", "2").index());
      assertThat(cluster.awaitLeader()).isSameAs(leader);
      assertThat(cluster.members.values()).allMatch(member -> member.node.term() == term);
    }
  }

  /// Without heartbeats a follower stores the last entry, but does not hear that it is committed.
  private static void awaitStored(TestCluster cluster, long index) {
    for (Member member : cluster.members.values()) {
      TestCluster.await(
          "entry " + index + " on " + member.id.id(),
          () -> member.node.lastEntry().filter(last -> last.index() >= index).isPresent());
    }
  }
}
