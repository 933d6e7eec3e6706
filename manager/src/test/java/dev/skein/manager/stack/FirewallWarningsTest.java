package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import java.util.List;
import org.junit.jupiter.api.Test;

class FirewallWarningsTest extends ReviewedStack {

  /// A node whose firewall refuses all TCP ports up to 9000, and has a rule for the target 443.
  private void walled(String name, boolean forbidden) {
    world.node(
        name,
        node -> {
          var firewall = node.getDescriptionBuilder().getFirewallBuilder().setForbidden(forbidden);
          firewall.addBypassedBuilder().setProtocol("tcp").setFirst(1).setLast(9000);
          firewall.addDecidedTargetsBuilder().setProtocol("tcp").setFirst(443).setLast(443);
          return node;
        });
  }

  private List<String> adding(int published, int target, String address) throws Rejection {
    return review(
            updating(
                "db",
                spec ->
                    spec.getEndpointSpecBuilder()
                        .addPortsBuilder()
                        .setPublishedPort(published)
                        .setTargetPort(target)
                        .setHostAddr(address)))
        .warnings()
        .stream()
        .filter(warning -> warning.contains("firewall"))
        .toList();
  }

  @Test
  void aNewPortNamesTheNodesWhoseFirewallWouldRefuseIt() throws Rejection {
    walled("wall1", false);
    walled("wall2", false);
    walled("strict", true);
    mount("db", "data");
    publish("db", 5433);

    assertThat(deployed().getWarningsList())
        .anyMatch(
            it -> it.contains("Skein opens the firewall of wall1, wall2 for port 5433:80/tcp"))
        .anyMatch(it -> it.contains("the firewall of strict keeps port 5433:80/tcp closed"));
    assertThat(dryRun().answer().getWarningsList()).noneMatch(it -> it.contains("firewall"));
    assertThat(adding(8080, 81, "")).hasSize(2).allMatch(it -> it.contains("port 8080:81/tcp"));
    assertThat(adding(9001, 81, "")).isEmpty();
    assertThat(adding(8443, 443, "")).isEmpty();
    assertThat(adding(8080, 81, "127.0.0.1")).isEmpty();
  }
}
