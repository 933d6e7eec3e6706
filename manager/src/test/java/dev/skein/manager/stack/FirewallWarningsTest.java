package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.query.OpenAddresses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewall.Tool;
import dev.skein.proto.v1.HostFirewall.Verdict;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class FirewallWarningsTest extends ReviewedStack {

  /// A node whose firewall closes the TCP ports up to 9000 by default, and denies 9001.
  private void walled(String name, Tool tool, FirewallBypass bypass) {
    world.node(
        name,
        node -> {
          var firewall = node.getDescriptionBuilder().getHostFirewallBuilder().setBypass(bypass);
          var input = firewall.addChainsBuilder().setTool(tool).setPlace("public");
          input
              .addPortsBuilder()
              .setProtocol("tcp")
              .setFirst(1)
              .setLast(9000)
              .setVerdict(Verdict.VERDICT_DEFAULT);
          input
              .addPortsBuilder()
              .setProtocol("tcp")
              .setFirst(9001)
              .setLast(9001)
              .setVerdict(Verdict.VERDICT_RESTRICTED);
          node.getDescriptionBuilder()
              .getHostBuilder()
              .addReservedPortsBuilder()
              .setProtocol("tcp")
              .setPort(8090);
          return node;
        });
  }

  private void walled(String name) {
    walled(name, Tool.TOOL_UFW, FirewallBypass.FIREWALL_BYPASS_BY_EXCEPTION);
  }

  private static PortConfig.Builder port(int published, int target) {
    return PortConfig.newBuilder().setPublishedPort(published).setTargetPort(target);
  }

  private List<String> adding(PortConfig.Builder port, String... exceptions) throws Rejection {
    return warnings(spec ->
        spec.addAllTaskFirewallAllow(List.of(exceptions)).getEndpointSpecBuilder().addPorts(port));
  }

  private List<String> warnings(Consumer<ServiceSpec.Builder> change) throws Rejection {
    return review(updating("db", change)).warnings().stream()
        .filter(warning -> warning.contains("the firewall of"))
        .toList();
  }

  private List<String> deployDatabase() throws Rejection {
    mount("db", "data");
    publish("db", 5433);
    return deployed().getWarningsList();
  }

  @Test
  void aNewPortNamesTheNodesThatCloseItAndTheLineForEach() throws Rejection {
    walled("wall1");
    walled("wall2");
    walled("zone", Tool.TOOL_FIREWALLD, FirewallBypass.FIREWALL_BYPASS_BY_EXCEPTION);
    walled("opted-out", Tool.TOOL_UFW, FirewallBypass.FIREWALL_BYPASS_ALWAYS);

    assertThat(deployDatabase())
        .anyMatch(it ->
            it.endsWith(
                "the firewall of wall1, wall2 keeps port 5433/tcp closed: to open it, run \"ufw"
                    + " allow 5433/tcp\" there"))
        .anyMatch(
            it -> it.matches(".*of zone keeps.*--permanent --zone=public --add-port=5433/tcp.*"));
    assertThat(dryRun().answer().getWarningsList()).noneMatch(it -> it.contains("firewall"));
    assertThat(adding(port(8080, 81))).hasSize(2).allMatch(it -> it.contains("port 8080/tcp"));
    assertThat(adding(port(9002, 81))).isEmpty();
    assertThat(adding(port(8080, 81).setHostAddr("127.0.0.1"))).isEmpty();
    assertThat(adding(port(8090, 81))).as("a reserved port").isEmpty();
  }

  @Test
  void theListOfPublicPortsNamesANodeThatJoinedLater() throws Rejection {
    assertThat(deployDatabase()).noneMatch(it -> it.contains("firewall"));
    walled("late");
    var service = service("db").toBuilder();
    service.getEndpointBuilder().clearPorts().addPorts(port(5433, 80));
    world.change(ChangeSets.update(service.build()));

    assertThat(
            OpenAddresses.pages(ReadScope.all(world.state()))
                .getLast()
                .getExposure()
                .getAddressesList())
        .anyMatch(
            row -> row.getRemark().startsWith("the firewall of late keeps port 5433/tcp closed"));
  }

  @Test
  void theFirstRouteNamesTheNodesThatCloseThePortsOfTheProxy() throws Rejection {
    walled("wall");
    walled("opted-out", Tool.TOOL_UFW, FirewallBypass.FIREWALL_BYPASS_ALWAYS);
    var _ = deployDatabase();
    var route = Route.newBuilder().setHost("shop.example.com").setTargetPort(81);
    var closed =
        "the firewall of opted-out, wall keeps port %1$d/tcp closed: to open it, run \"ufw allow"
            + " %1$d/tcp\" there";

    assertThat(warnings(spec -> spec.addRoutes(route.clone().setTls(RouteTls.ROUTE_TLS_OFF))))
        .containsExactly(closed.formatted(80));
    assertThat(warnings(spec -> spec.addRoutes(route)))
        .containsExactly(closed.formatted(80), closed.formatted(443));

    var _ = carryOut(updating("db", spec -> spec.addRoutes(route)));
    assertThat(warnings(spec -> spec.addRoutes(route.clone().setHost("www.example.com"))))
        .as("behind a tunnel, the ports are closed on purpose")
        .isEmpty();
    assertThat(
            OpenAddresses.pages(ReadScope.all(world.state()))
                .getLast()
                .getExposure()
                .getAddressesList())
        .anyMatch(row -> row.getRemark().endsWith(closed.formatted(443)));
  }

  @Test
  void theAdviceAdmitsNoMoreClientsThanThePortIsMeantFor() throws Rejection {
    walled("wall");
    var _ = deployDatabase();

    assertThat(adding(port(6000, 5432)).getFirst())
        .contains(
            "to admit one client, run \"ufw allow from CLIENT_IP to any port 6000 proto tcp\"");
    assertThat(adding(port(6000, 81).setHostAddr("10.1.0.5")).getFirst())
        .contains("\"ufw allow to 10.1.0.5 port 6000 proto tcp\"");
    var office = PortOptions.newBuilder().addAllow("203.0.113.0/24");
    assertThat(adding(port(6000, 5432).setOptions(office)).getFirst())
        .contains("\"ufw allow from 203.0.113.0/24 to any port 6000 proto tcp\"");
    assertThat(adding(port(9001, 81)).getFirst()).endsWith("by its rules for this port");
  }

  @Test
  void anExceptionOpensOnlyTheKernelPathAndItsRemovalIsWarnedOf() throws Rejection {
    walled("wall");
    walled("strict", Tool.TOOL_UFW, FirewallBypass.FIREWALL_BYPASS_NEVER);
    var _ = deployDatabase();
    var http = PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);

    assertThat(adding(port(8080, 81), "host-firewall:8080/tcp").getFirst())
        .contains("of strict keeps");
    assertThat(adding(port(8080, 81).setOptions(http), "host-firewall:8080/tcp").getFirst())
        .contains("of strict, wall keeps");
    var _ = carryOut(updating("db", spec -> spec.addTaskFirewallAllow("host-firewall:5433/tcp")));
    assertThat(warnings(ServiceSpec.Builder::clearTaskFirewallAllow).getFirst())
        .contains("wall keeps port 5433/tcp closed");
  }
}
