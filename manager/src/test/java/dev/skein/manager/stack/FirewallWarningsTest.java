package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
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
          firewall.addClosedToProxyBuilder().setProtocol("tcp").setFirst(8000).setLast(9500);
          node.getDescriptionBuilder()
              .getHostBuilder()
              .addReservedPortsBuilder()
              .setProtocol("tcp")
              .setPort(8090);
          return node;
        });
  }

  private List<String> adding(int published, int target, String address) throws Rejection {
    return adding(port(published, target).setHostAddr(address));
  }

  private static PortConfig.Builder port(int published, int target) {
    return PortConfig.newBuilder().setPublishedPort(published).setTargetPort(target);
  }

  private List<String> adding(PortConfig.Builder port) throws Rejection {
    return review(updating("db", spec -> spec.getEndpointSpecBuilder().addPorts(port)))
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
    assertThat(adding(8090, 81, "")).as("a reserved port").isEmpty();
  }

  @Test
  void aPortThatGainsAnOptionOfTheProxyIsWarnedOfAgain() throws Rejection {
    walled("wall", false);
    mount("db", "data");
    publish("db", 8080);
    var _ = deployed();

    var limited =
        updating(
            "db",
            spec ->
                spec.getEndpointSpecBuilder().getPortsBuilder(0).getOptionsBuilder().setMaxRate(5));

    assertThat(review(limited).warnings())
        .anyMatch(it -> it.contains("wall keeps port 8080:80/tcp closed"));
  }

  @Test
  void aPortThatNeedsTheProxyIsCalledClosedIfAnInputChainRefusesIt() throws Rejection {
    walled("wall", false);
    walled("strict", true);
    mount("db", "data");
    var _ = deployed();
    var http = PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);

    for (var published : List.of(8080, 9400)) {
      assertThat(adding(port(published, 81).setOptions(http)))
          .singleElement()
          .asString()
          .contains("the firewall of strict, wall keeps port", "\"ufw allow " + published + "\"");
    }
    assertThat(adding(port(9600, 81).setOptions(http))).isEmpty();
    assertThat(adding(9400, 81, "")).isEmpty();
  }
}
