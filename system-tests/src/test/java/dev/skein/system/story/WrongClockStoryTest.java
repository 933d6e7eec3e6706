package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testing.ReleaseOnly;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Clusters founded while their clocks are wrong. Needs libfaketime.
@ReleaseOnly(cheaper = "CertificateRenewerTest", gateRows = "the leader's clock is wrong")
final class WrongClockStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(0);

  @Test
  void aClusterOfTheFutureGoesOnWhenItsClocksAreSetRight() throws Exception {
    goesOn("future", "+3650d");
  }

  @Test
  void aClusterOfThePastGoesOnWhenItsClocksAreSetRight() throws Exception {
    goesOn("past", "-20780d");
  }

  private static void goesOn(String name, String wrong) throws Exception {
    var founder = CLUSTER.addStranger(name + "-m1");
    var manager = CLUSTER.addStranger(name + "-m2");
    var worker = CLUSTER.addStranger(name + "-w1");
    var nodes = List.of(founder, manager, worker);
    for (var node : nodes) {
      node.setClock(wrong);
      node.start();
    }
    CLUSTER.init(founder);
    CLUSTER.join(manager, founder, "manager");
    CLUSTER.join(worker, founder, "worker");

    // One after the other, so that connections are renewed in between.
    for (var node : nodes) {
      node.setClock("+0s");
      node.kill();
      node.start();
    }

    Await.soon(
        "both managers and the worker are there",
        () ->
            assertThat(
                    founder
                        .cli()
                        .run("node", "ls", "--format", "{{.Status}} {{.ManagerStatus}}")
                        .lines())
                .containsExactlyInAnyOrder("Ready Leader", "Ready Reachable", "Ready "));
    for (var node : nodes) {
      node.terminate();
    }
  }
}
