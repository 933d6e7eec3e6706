package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.node.identity.IdentityStore;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testing.ReleaseOnly;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A cluster that is off for more than a year. Needs libfaketime.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@ReleaseOnly(cheaper = "CertificateRenewerTest")
final class AbsenceStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 1);

  private static final String SERVICE = "absent";
  private static final String AWAY = "+400d";

  private static String workerToken = "";

  @Test
  @Order(1)
  void allNodesAreOffForFourHundredDaysAndServeAgainByThemselves() throws Exception {
    var m1 = CLUSTER.node("m1");
    workerToken = m1.cli().ok("swarm", "join-token", "-q", "worker");
    m1.cli()
        .ok(
            words(
                """
                service create --name ? --replicas 4 --restart-delay 0s --process
                  -- sleep 1000000
                """,
                SERVICE));
    for (var node : CLUSTER.nodes()) {
      node.killAll();
    }

    for (var node : CLUSTER.nodes()) {
      node.setClock(AWAY);
      node.launch();
    }
    for (var node : CLUSTER.nodes()) {
      node.awaitAnswer();
    }

    CLUSTER.awaitReady(4, 3);
    Await.soon(
        "four replicas run", () -> assertThat(Tasks.running(CLUSTER.leader(), SERVICE)).hasSize(4));
    var now = Instant.now().plus(Duration.ofDays(399));
    for (var node : CLUSTER.nodes()) {
      Await.soon(
          node.name() + " has a certificate of the leader's on its disk",
          () ->
              assertThat(
                      new IdentityStore(node.data().resolve("identity.pem"))
                          .load()
                          .orElseThrow()
                          .objection(now.plus(Duration.ofDays(2))))
                  .isNull());
      Await.soon(
          node.name() + " has no complaint",
          () ->
              assertThat(node.get("/info").getAsJsonObject("Swarm").get("Error").getAsString())
                  .isEmpty());
    }
  }

  @Test
  @Order(2)
  void theJoinTokenFromBeforeIsStillGood() throws Exception {
    var late = CLUSTER.addStranger("late");
    late.setClock(AWAY);
    late.start();

    CLUSTER.joinWith(late, CLUSTER.node("m1"), workerToken).ok();

    CLUSTER.awaitReady(5, 3);
  }

  @Test
  @Order(3)
  void aManagerWhoseClockWasAheadComesBackWhenItIsSetRight() throws Exception {
    var follower = CLUSTER.follower();
    follower.terminate();
    follower.setClock("+4000d");
    follower.start();
    Await.soon(
        follower.name() + " says that something is wrong with the time",
        () -> assertThat(follower.logTail()).contains("the time here is"));

    follower.setClock(AWAY);

    CLUSTER.awaitReady(5, 3);
  }
}
