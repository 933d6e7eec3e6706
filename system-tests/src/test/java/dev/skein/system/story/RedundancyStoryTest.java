package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.FileTree;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A cluster gets its redundancy back. The tests are consecutive steps on one cluster.
@ReleaseOnly(cheaper = {"LostSpreadTest", "ManagerReplacementPlannerTest", "WitnessHandOverTest"})
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class RedundancyStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 2);

  private final TestNode m1 = CLUSTER.node("m1");
  private final TestNode m3 = CLUSTER.node("m3");
  private final TestNode w1 = CLUSTER.node("w1");
  private final TestNode w2 = CLUSTER.node("w2");

  private String problems() {
    return m1.cli().run("alert", "ls").out();
  }

  private String role(String node) {
    return m1.cli().ok("node", "inspect", "--format", "{{.Spec.Role}}", node);
  }

  private List<String> nodesOfWeb() throws Exception {
    return Tasks.running(m1, "web").stream().map(Tasks::node).toList();
  }

  @Test
  @Order(1)
  void aWitnessHandsTheLeadershipOn() throws Exception {
    // On a busy machine, m3 may lose every election in the five seconds that the command waits.
    Await.soon("m3 leads", () -> m1.cli().ok("node", "lead", "m3"));

    m1.cli().ok(words("node update --availability drain --label-add skein.witness=true m3"));

    Await.soon("another manager leads", () -> assertThat(CLUSTER.leader()).isNotSameAs(m3));
  }

  @Test
  @Order(2)
  void aLostSpreadIsListedAndTheAutopilotRestoresIt() throws Exception {
    m1.cli()
        .ok(
            words(
                """
                service create --name web --replicas 2 --constraint node.role==worker
                  --stop-grace-period 1s --process -- sleep 100000
                """));
    var first = w1.id();
    var second = w2.id();
    w1.killAll();
    Await.soon("w2 runs both", () -> assertThat(nodesOfWeb()).containsExactly(second, second));
    w1.start();

    Await.soon(
        "the problem names the switch",
        () -> assertThat(problems()).contains("All 2 replicas of web", "swarm update --autopilot"));
    m1.cli().ok("swarm", "update", "--autopilot");

    Await.soon(
        "each worker runs one",
        () -> assertThat(nodesOfWeb()).containsExactlyInAnyOrder(first, second));
    Await.soon("the problem ends", () -> assertThat(problems()).doesNotContain("replicas of web"));
  }

  @Test
  @Order(3)
  void aDeadManagerIsReplacedAndReturnsAsAWorker() throws Exception {
    m1.cli().ok(words("node update --label-add skein.promotable=true w2"));
    m1.cli().ok(words("swarm update --autopilot-replace-after 20s"));

    m3.killAll();

    Await.soon(
        "the replacement is listed",
        () -> assertThat(problems()).contains("has promoted w2, and has demoted the manager m3"));
    CLUSTER.awaitReady(4, 3);
    m3.start();
    CLUSTER.awaitReady(5, 3);
    assertThat(List.of(role("m3"), role("w1"), role("w2")))
        .containsExactly("worker", "worker", "manager");
  }

  @Test
  @Order(4)
  void aReinstalledManagerIsToldTheCommandThatMakesRoomForIt() throws Exception {
    m1.cli().ok("swarm", "update", "--autopilot=false");
    var m2 = CLUSTER.node("m2");
    var former = m2.id();
    m2.killAll();
    FileTree.delete(m2.data());
    m2.start();
    var token = m1.cli().ok("swarm", "join-token", "-q", "manager");

    var joined = CLUSTER.joinWith(m2, m1, token);

    assertThat(joined.out() + joined.err()).contains("skein node demote " + former);
    Await.soon(
        "the former manager is unreachable",
        () ->
            assertThat(
                    m1.cli().ok("node", "inspect", "-f", "{{.ManagerStatus.Reachability}}", former))
                .isEqualTo("unreachable"));
    // The new node has the same name, and counts as down until its join has returned.
    Await.soon(
        "the problem names the former manager",
        () -> assertThat(problems()).contains("skein node rm " + former));
    m1.cli().ok("node", "demote", former);
    CLUSTER.awaitReady(5, 3);
  }
}
