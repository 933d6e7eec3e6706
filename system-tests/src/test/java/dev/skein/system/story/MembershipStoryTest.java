package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.DevNode;
import dev.skein.node.identity.IdentityStore;
import dev.skein.proto.v1.NodeRole;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Nodes join a swarm, change their role and leave. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class MembershipStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(5);

  private final TestNode n1 = CLUSTER.node("n1");
  private final TestNode n2 = CLUSTER.node("n2");
  private final TestNode n3 = CLUSTER.node("n3");
  private final TestNode n4 = CLUSTER.node("n4");
  private final TestNode n5 = CLUSTER.node("n5");

  @BeforeEach
  void everyDaemonRuns() {
    assertThat(CLUSTER.running()).hasSameSizeAs(CLUSTER.nodes());
  }

  @Test
  @Order(1)
  void aNodeOutsideAnySwarmSaysHowToGetIntoOne() {
    assertThat(n1.cli().fails("node", "ls"))
        .contains("This node is not a swarm manager")
        .contains("swarm init");
    assertThat(n1.cli().fails("service", "ls")).contains("not a swarm manager");
    assertThat(n1.cli().fails("swarm", "leave")).contains("not part of a swarm");
  }

  @Test
  @Order(2)
  void theFirstManagerFoundsTheSwarm() throws IOException {
    var said =
        n1.cli()
            .ok(
                words(
                    "swarm init --advertise-addr ? --listen-addr ? --dispatcher-heartbeat 3s",
                    n1.rpc(),
                    n1.rpc()));
    assertThat(said)
        .startsWith("Swarm initialized: current node (")
        .contains("skein swarm join --token SWMTKN-1-", n1.rpc());
    assertThat(n1.cli().ok("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}"))
        .isEqualTo("n1 Leader");
    assertThat(
            n1.cli()
                .fails("swarm", "init", "--advertise-addr", n1.rpc(), "--listen-addr", n1.rpc()))
        .contains("already part of a swarm");
  }

  @Test
  @Order(3)
  void badTokensAreRefused() throws Exception {
    var foreign = CLUSTER.addStranger("foreign");
    foreign.start();
    CLUSTER.init(foreign);
    var worker = n1.cli().ok("swarm", "join-token", "-q", "worker");
    assertThat(CLUSTER.joinWith(n2, n1, "SWMTKN-1-nonsense").failed().err())
        .contains("invalid join token");
    var secret = worker.substring(worker.lastIndexOf('-') + 1);
    var guessed = worker.replace(secret, "0".repeat(secret.length()));
    assertThat(CLUSTER.joinWith(n2, n1, guessed).failed().err()).contains("token");
    assertThat(CLUSTER.joinWith(n2, foreign, worker).failed().err())
        .contains("remote CA does not match fingerprint");
    assertThat(n2.cli().ok("info", "--format", "{{.Swarm.LocalNodeState}}")).isEqualTo("inactive");
    foreign.kill();
  }

  @Test
  @Order(4)
  void anUnreachableManagerIsReportedInTime() {
    var token = n1.cli().ok("swarm", "join-token", "-q", "worker");
    // The daemon n2 is in no swarm, so nothing listens at its address.
    var wrong = n2.address() + ":2375";
    var refused =
        n2.cli().run("swarm", "join", "--token", token, "--listen-addr", n2.rpc(), wrong).failed();
    assertThat(refused.err())
        .contains("could not reach the manager at " + wrong, "Managers listen on port 2377");
    assertThat(refused.millis()).isLessThan(60_000);
  }

  @Test
  @Order(5)
  void managersAndWorkersJoin() throws Exception {
    CLUSTER.join(n2, n1, "manager");
    CLUSTER.join(n3, n2, "manager");
    CLUSTER.join(n4, n3, "worker");
    CLUSTER.join(n5, n1, "worker");
    CLUSTER.awaitReady(5, 3);
    assertThat(n3.cli().ok("node", "ls", "--filter", "role=worker", "--format", "{{.Hostname}}"))
        .isEqualTo("n4\nn5");
    var token = n1.cli().ok("swarm", "join-token", "-q", "worker");
    assertThat(CLUSTER.joinWith(n4, n1, token).failed().err()).contains("already part of a swarm");
  }

  @Test
  @Order(6)
  void anyManagerAnswersAndAWorkerSaysThatItIsNone() {
    for (var manager : new TestNode[] {n1, n2, n3}) {
      assertThat(manager.cli().ok("node", "inspect", "n5", "--format", "{{.Spec.Role}}"))
          .isEqualTo("worker");
      assertThat(manager.cli().ok("node", "inspect", "--pretty", "self"))
          .contains("Hostname:", manager.name(), "Manager Status:");
    }
    assertThat(n1.cli().ok("node", "ps", "n4")).startsWith("ID");
    assertThat(n4.cli().fails("node", "ls"))
        .contains("This node is not a swarm manager. Worker nodes can't be used to view or modify");
    assertThat(n1.cli().fails("node", "inspect", "nobody")).contains("no such node: nobody");
  }

  @Test
  @Order(7)
  void aRotatedTokenIsRefusedAndItsSuccessorTaken() throws Exception {
    var former = n2.cli().ok("swarm", "join-token", "-q", "worker");
    assertThat(n2.cli().ok("swarm", "join-token", "--rotate", "worker"))
        .contains("Successfully rotated worker join token.");
    var present = n2.cli().ok("swarm", "join-token", "-q", "worker");
    assertThat(present).isNotEqualTo(former);
    n5.cli().ok("swarm", "leave");
    assertThat(CLUSTER.joinWith(n5, n1, former).failed().err()).contains("token");
    CLUSTER.joinWith(n5, n1, " " + present + "\r").ok();
    Await.soon(
        "the former n5 is down",
        () ->
            assertThat(n1.cli().ok("node", "ls", "--format", "{{.Hostname}} {{.Status}}"))
                .contains("n5 Down", "n5 Ready"));
    var format = "{{.ID}} {{.Hostname}} {{.Status}}";
    for (var line : n1.cli().run("node", "ls", "--format", format).lines()) {
      if (line.endsWith(" n5 Down")) {
        n1.cli().ok("node", "rm", line.split(" ", 2)[0]);
      }
    }
    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(8)
  void aWorkerIsPromotedAndDemoted() throws Exception {
    try (var taken = new ServerSocket()) {
      taken.bind(new InetSocketAddress(n4.address(), DevNode.PORT + 1));
      assertThat(n1.cli().fails("node", "promote", "n4"))
          .contains("node n4 did not become a manager: cannot listen on " + n4.address());
      assertThat(n1.cli().ok("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}"))
          .contains("n4 Pending");
      n1.cli().ok("node", "demote", "n4");
    }
    assertThat(n1.cli().ok("node", "promote", "n4"))
        .isEqualTo("Node n4 promoted to a manager in the swarm.");
    CLUSTER.awaitReady(5, 4);
    Await.soon(
        "n4 answers as a manager", () -> assertThat(n4.cli().ok("node", "ls")).contains("n1"));
    assertThat(n4.cli().ok("node", "demote", "n4")).isEqualTo("Manager n4 demoted in the swarm.");
    CLUSTER.awaitReady(5, 3);
    Await.soon(
        "n4 says that it is no manager",
        () -> assertThat(n4.cli().fails("node", "ls")).contains("not a swarm manager"));
  }

  @Test
  @Order(9)
  void aPromotedManagerThatGetsItsOldCertificateBackKeepsItsState() throws Exception {
    var identity = n4.data().resolve("identity.pem");
    awaitCertificate(identity, NodeRole.NODE_ROLE_WORKER);
    var old = Files.readAllBytes(identity);
    n1.cli().ok("node", "promote", "n4");
    CLUSTER.awaitReady(5, 4);
    // The leader lists a new manager before that manager has recorded its role.
    Await.soon(
        "n4 has recorded its role",
        () -> assertThat(n4.data().resolve("node.txt")).content().contains("NODE_ROLE_MANAGER"));
    var raftId = raftId(n4);

    n4.kill();
    Files.write(identity, old);
    n4.start();

    awaitCertificate(identity, NodeRole.NODE_ROLE_MANAGER);
    CLUSTER.awaitReady(5, 4);
    assertThat(raftId(n4)).isEqualTo(raftId);
    n1.cli().ok("node", "demote", "n4");
    CLUSTER.awaitReady(5, 3);
  }

  private static void awaitCertificate(Path identity, NodeRole role) throws Exception {
    Await.soon(
        "the certificate is of " + role,
        () ->
            assertThat(new IdentityStore(identity).load().orElseThrow().subject().role())
                .isEqualTo(role));
  }

  /// A manager that has lost its state joins with another id.
  private static String raftId(TestNode node) throws IOException {
    return Files.readAllLines(node.data().resolve("node.txt")).stream()
        .filter(line -> line.startsWith("raft_id:"))
        .findFirst()
        .orElseThrow();
  }

  @Test
  @Order(10)
  void theLeaderCanBeDemotedAndPromotedAgain() throws Exception {
    var leader = CLUSTER.leader();
    leader.cli().ok("node", "demote", leader.name());
    CLUSTER.awaitReady(5, 2);
    var other = CLUSTER.leader();
    assertThat(other).isNotSameAs(leader);
    other.cli().ok("node", "promote", leader.name());
    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(11)
  void aManagerAsksBeforeItLeaves() {
    assertThat(n3.cli().fails("swarm", "leave"))
        .contains("You are attempting to leave the swarm on a node that is participating as a")
        .contains("--force");
  }

  @Test
  @Order(12)
  @ReleaseOnly(cheaper = "RaftNodeTest#removingWhatWouldLoseTheQuorumIsRefused")
  void whatWouldLoseTheQuorumIsRefused() throws Exception {
    var follower = CLUSTER.follower();
    follower.kill();
    var leader = CLUSTER.leader();
    Await.soon(
        follower.name() + " is seen as unreachable",
        () ->
            assertThat(
                    leader.cli().ok("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}"))
                .contains(follower.name() + " Unreachable"));
    // Without the dead manager and this one, the last manager would have no quorum.
    var remaining =
        CLUSTER.running().stream()
            .filter(node -> node != leader && node != n4 && node != n5)
            .findFirst()
            .orElseThrow();
    assertThat(leader.cli().fails("node", "demote", remaining.name())).contains("quorum");
    follower.start();
    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(13)
  void aManagerLeavesByForceAndCanJoinAgain() throws Exception {
    var leaving = CLUSTER.follower();
    leaving.cli().ok("swarm", "leave", "--force");
    assertThat(leaving.cli().ok("info", "--format", "{{.Swarm.LocalNodeState}}"))
        .isEqualTo("inactive");
    var leader = CLUSTER.leader();
    Await.soon(
        "the node that left is down",
        () ->
            assertThat(leader.cli().ok("node", "ls", "--format", "{{.Hostname}} {{.Status}}"))
                .contains(leaving.name() + " Down"));
    leader.cli().ok("node", "rm", leaving.name());
    CLUSTER.join(leaving, leader, "manager");
    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(14)
  void aNodeThatIsNotDownIsRemovedOnlyByForce() throws Exception {
    var leader = CLUSTER.leader();
    assertThat(leader.cli().fails("node", "rm", "n5")).contains("is not down");
    assertThat(leader.cli().fails("node", "rm", leader.name())).contains("manager");
    leader.cli().ok("node", "rm", "--force", "n5");
    assertThat(leader.cli().ok("node", "ls", "--format", "{{.Hostname}}")).doesNotContain("n5");
    Await.soon(
        "n5 hears of it",
        () ->
            assertThat(
                    n5.cli().ok("info", "--format", "{{.Swarm.LocalNodeState}} {{.Swarm.Error}}"))
                .contains("not a member"));
    n5.cli().ok("swarm", "leave", "--force");
    CLUSTER.join(n5, leader, "worker");
    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(15)
  void aManagerLeavesDirectlyAfterItsDemotion() throws Exception {
    var follower = CLUSTER.follower();
    var leader = CLUSTER.leader();
    leader.cli().ok("node", "demote", follower.name());
    assertThat(follower.cli().ok("swarm", "leave")).isEqualTo("Node left the swarm.");

    // The last manager needs this one's vote to remove it from the Raft group.
    var last =
        Stream.of(n1, n2, n3)
            .filter(node -> node != leader && node != follower)
            .findFirst()
            .orElseThrow();
    last.cli().ok("node", "demote", "--detach", leader.name());
    assertThat(leader.cli().ok("swarm", "leave")).isEqualTo("Node left the swarm.");

    Await.soon(
        "the last manager leads alone",
        () ->
            assertThat(last.cli().ok("node", "ls", "--format", "{{.ManagerStatus}}").strip())
                .isEqualTo("Leader"));
    for (var left : List.of(follower, leader)) {
      assertThat(left.data().resolve("raft")).doesNotExist();
      assertThat(left.logTail())
          .doesNotContainPattern("(?s)waiting until the other managers.*without .* consent");
    }
  }
}
