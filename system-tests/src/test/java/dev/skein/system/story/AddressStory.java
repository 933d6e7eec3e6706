package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.story.LabStory;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testing.ReleaseOnly;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Machines get another address, as from DHCP. Each test gives the first address back.
abstract class AddressStory extends LabStory {

  private static final String OTHER = NodeIsolation.NETWORK + "200";

  private static Cli cli(LabNode node) {
    return new Cli("unix://" + node.socket());
  }

  private static void readdress(LabNode node, String address) throws Exception {
    var script =
        "ip -n $0 -4 address flush dev eth0 && ip -n $0 address add $1/24 dev eth0"
            + " && ip -n $0 route replace default via ${2}254";
    var namespace = NodeIsolation.of(lab.root()).namespace(node.name());
    Command.run(List.of("sh", "-c", script, namespace, address, NodeIsolation.NETWORK), Map.of())
        .ok();
  }

  private static void awaitAt(Cli manager, LabNode node, String address) throws Exception {
    Await.soon(
        node + " is ready at " + address,
        () ->
            assertThat(manager.ok("node", "inspect", "--pretty", node.name()))
                .containsPattern("State:\\s+Ready")
                .containsPattern("Address:\\s+" + address + "\\n")
                .doesNotContain("is gone"));
  }

  @Test
  void aWorkerFollowsItsNewAddressAndItsPublishedTaskStartsThere() throws Exception {
    var worker = lab.node("w1");
    var cli = cli(lab.node("m1"));
    cli.ok(
        words(
            """
            service create -d --name moving --publish 8097:80 --constraint node.role==worker
              --restart-condition none --stop-grace-period 1s --process -- sleep 9999
            """));
    var states = words("service ps moving --format {{.CurrentState}}");
    Await.soon("the task runs", () -> assertThat(cli.ok(states)).startsWith("Running"));

    readdress(worker, OTHER);
    awaitAt(cli, worker, OTHER);
    Await.soon(
        "another task runs",
        () -> assertThat(cli.ok(states)).startsWith("Running").contains("Shutdown"));

    remove("moving");
    readdress(worker, worker.address());
    awaitAt(cli, worker, worker.address());
  }

  @Test
  @ReleaseOnly(cheaper = "AddressCheckTest")
  void aLeaderThatLostItsAddressTakesNoTasksAndMovesAsItsAdviceSays() throws Exception {
    var node = lab.leader(SOON);
    var cli = cli(lab.followers(SOON).getFirst());

    readdress(node, OTHER);
    Await.soon(
        "the others know why it takes no tasks",
        () ->
            assertThat(cli.ok("node", "inspect", "--pretty", node.name()))
                .contains("is gone from eth0, which has " + OTHER, "demote the node"));
    assertThat(cli(node).run("doctor").failed().out()).contains("is gone from eth0");

    Await.soon("it is demoted", () -> cli.ok("node", "demote", node.name()));
    awaitAt(cli, node, OTHER);
    readdress(node, node.address());
    awaitAt(cli, node, node.address());
    cli.ok("node", "promote", node.name());
  }
}
