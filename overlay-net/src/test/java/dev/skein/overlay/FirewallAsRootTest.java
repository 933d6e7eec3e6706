package dev.skein.overlay;

import static dev.skein.overlay.Hosts.STRANGER;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.NodeFirewall.PortSpan;
import dev.skein.proto.v1.PortConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tasks beside the forward and output rules of other programs.
@Tag("root")
final class FirewallAsRootTest extends FirewalledHost {
  @Test
  @Tag("slow")
  void theRealUfwClosesAPortByEitherNumberAndLetsTasksOut() throws IOException {
    assumeTrue(Files.exists(UFW), "needs ufw from tools/install-packages");
    var task = database();
    ufw("default reject routed");
    ufw("allow 5433");
    ufw("--force enable");
    await("the port", () -> isOpen(STRANGER, 5433));
    assertThat(get(task, STRANGER)).startsWith("world");
    assertThat(host.networks.probeFirewall()).hasSize(2).allMatch(Finding::getPassed);

    for (var port : List.of("5433", "80/tcp")) {
      ufw("route deny " + port);
      await("the refusal of " + port, () -> !isOpen(STRANGER, 5433));
      ufw("route delete deny " + port);
      await("the port", () -> isOpen(STRANGER, 5433));
    }
    ufw("--force disable");
    await("the removal", () -> !host.own().run("nft", "list tables").contains("refusals"));
  }

  @ParameterizedTest
  @CsvSource({
    "iptables-nft, -p tcp -m multiport --dports 5433:6433",
    "iptables-nft, -i eth0 -p tcp --dport 80",
    "iptables-nft, -p tcp -m conntrack --ctorigdstport 5433:6433 --ctdir ORIGINAL",
    "iptables-nft, -i eth+",
    "iptables-nft, -p tcp --syn -d 172.16.0.0/12",
    "iptables-legacy, -p tcp --dport 0:32767 -d 172.16.0.0/12",
    "iptables-legacy, -p tcp --dport 5000:7000"
  })
  void aRefusalInDockerUserHoldsWithItsException(String program, String match) throws IOException {
    run(
        """
        %1$s -w -N DOCKER-USER; %1$s -w -P FORWARD DROP; %1$s -w -A FORWARD -j DOCKER-USER;
        %1$s -w -A DOCKER-USER -s %3$s -j RETURN; %1$s -w -A DOCKER-USER %2$s -j DROP\
        """
            .formatted(program, match, OTHER_CLIENT));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    database();
    proxy();

    for (var port : List.of(5433, 6433)) {
      await("the exception", () -> isOpen(OTHER_CLIENT, port));
      assertThat(isOpen(STRANGER, port)).as("port %d", port).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DOCKER-USER -d 192.0.2.0/24",
        "DOCKER-USER -d 172.17.0.0/16",
        "FORWARD -d 172.16.0.0/12"
      })
  void aRefusalOfOtherNetworksClosesNothing(String rule) throws IOException {
    run(
        "@ -N DOCKER-USER; @ -P FORWARD DROP; @ -A FORWARD -j DOCKER-USER; @ -A %s -p tcp --syn -j DROP"
            .formatted(rule)
            .replace("@", "iptables-nft"));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    database();

    await("the port", () -> isOpen(STRANGER, 5433));
    hosts.publish();
    assertThat(host.description().hasHostFirewall()).isFalse();
  }

  @Test
  void theManagersLearnAtWhichPortsTheProxyGetsNoClients() throws IOException {
    run(
        """
        @ -P INPUT DROP; @ -A INPUT -p tcp --dport 7000 -j ACCEPT; @ -P FORWARD DROP;
        @ -A FORWARD -p tcp --dport 6433 -j ACCEPT; @ -A FORWARD -p tcp --dport 8000 -j DROP\
        """
            .replace("@", "iptables-nft"));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    proxy();

    assertThat(isOpen(STRANGER, 6433)).isFalse();
    hosts.publish();
    assertThat(texts(host.description().getFirewall().getClosedToProxyList()))
        .startsWith("tcp 1-6999", "tcp 7001-65535");
    run("iptables-nft -A INPUT -p tcp --dport 6433 -j ACCEPT");
    await("the port", () -> isOpen(STRANGER, 6433));
  }

  private static List<String> texts(List<PortSpan> spans) {
    return spans.stream()
        .map(span -> span.getProtocol() + " " + span.getFirst() + "-" + span.getLast())
        .toList();
  }

  @Test
  void aNativeRefusalHoldsAndRulesAboutOtherThingsCloseNothing() throws IOException {
    database();
    proxy();
    host.own()
        .nft(
            """
            table inet wall {
              set friends { type ipv4_addr; flags interval; elements = { 192.0.2.250-192.0.2.253 }; }
              chain forward { type filter hook forward priority 0; policy drop;
                ct state vmap { established : accept, invalid : drop }
                ip daddr 192.0.2.0/24 drop
                oifname "docker0" drop
                udp dport 5433 drop
                ip saddr @friends accept
                iifname { "eth0", "eth1" } tcp dport { 22, 6433 } reject
              }
            }\
            """);

    await("the refusal", () -> !isOpen(STRANGER, 6433));
    await("the exception", () -> isOpen(OTHER_CLIENT, 6433));
    await("the other port", () -> isOpen(STRANGER, 5433));
    host.own().nft("insert rule inet wall forward meta pkttype host accept");
    await(
        "the doctor's warning",
        () -> host.networks.probeFirewall().toString().contains("meta pkttype host"));
    assertThat(isOpen(STRANGER, 6433)).isFalse();
  }

  @Test
  void aRefusalThatIsAppendedLaterComesBeforeOurRules() throws IOException {
    run("iptables-nft -P FORWARD DROP");
    var task = database();
    assertThat(get(task, STRANGER)).startsWith("world");

    run("iptables-nft -A FORWARD -d " + STRANGER + " -j DROP");

    await("the refusal", () -> Hosts.isCutOff(task, STRANGER));
    assertThat(host.own().run("iptables-nft", "-S", "FORWARD")).containsOnlyOnce("-i skt+");
  }

  @Test
  void theSettingKeepsAPortClosedUntilARuleAcceptsItAndTheManagersLearnWhich() throws IOException {
    host.networks.firewalls().setBypass(FirewallBypass.FIREWALL_BYPASS_NEVER);
    run("iptables-nft -P FORWARD DROP; iptables-nft -P INPUT DROP");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    var task = database();
    assertThat(get(task, STRANGER)).startsWith("world");
    assertThat(isOpen(STRANGER, 5433)).isFalse();

    run("iptables-nft -A INPUT -p tcp --dport 5433 -j ACCEPT");
    await("the port", () -> isOpen(STRANGER, 5433));
    run("iptables-nft -F INPUT; iptables-nft -A INPUT -p tcp --dport 80 -j ACCEPT");
    await("the default", () -> !isOpen(STRANGER, 5433));
    run("iptables-nft -A FORWARD -p tcp --dport 5433 -j ACCEPT");
    await("the port", () -> isOpen(STRANGER, 5433));

    hosts.publish();
    var told = host.description().getFirewall();
    assertThat(told.getForbidden()).isTrue();
    assertThat(texts(told.getBypassedList()))
        .containsExactly(
            "tcp 1-79", "tcp 81-5432", "tcp 5434-65535", "udp 1-65535", "sctp 1-65535");
    assertThat(told.getDecidedTargetsList()).map(span -> span.getFirst()).containsExactly(5433);
  }

  @ParameterizedTest
  @ValueSource(strings = {"iptables-nft", "iptables-legacy"})
  void tasksWorkBehindChainsThatEndWithARefusal(String program) throws IOException {
    run(
        """
        @ -A INPUT -p tcp --dport 5433 -j ACCEPT; @ -A INPUT -j REJECT;
        @ -A FORWARD -p tcp -j REJECT --reject-with tcp-reset;
        @ -A FORWARD -j REJECT; @ -N Services; @ -A OUTPUT -d 169.254.0.0/16 -j Services;
        @ -A Services -d 169.254.0.0/16 -p tcp -j REJECT; @ -A OUTPUT -j DROP\
        """
            .replace("@", program + " -w"));
    var before = host.own().run(program, "-w", "-S");

    var task = database();

    assertThat(get(task, STRANGER)).startsWith("world");
    assertThat(get(hosts.wire, host.address(), 5433)).startsWith("db");
    assertThat(get(host.own(), host.address(), 5433)).startsWith("db");
    assertThat(host.networks.probeFirewall()).hasSize(2).allMatch(Finding::getPassed);
    host.leave();
    assertThat(host.own().run(program, "-w", "-S")).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          iptables-nft -N DOCKER-USER; iptables-nft -A FORWARD -j DOCKER-USER; iptables-nft -A DOCKER-USER -j DROP | tasks reach nothing beyond the node: the rule "-A DOCKER-USER -j DROP" of chain DOCKER-USER in table ip filter
          iptables-legacy -w -A OUTPUT -o sk+ -j REJECT | can't connect to its tasks: the rule "-A OUTPUT -o sk+ -j REJECT --reject-with icmp-port-unreachable" of chain OUTPUT in table ip filter of iptables-legacy
          iptables-nft -t raw -A PREROUTING -s 169.254.0.0/16 -j DROP | of chain PREROUTING in table ip raw
          """)
  void theDoctorNamesTheRuleThatStopsATask(String rules, String detail) throws IOException {
    run(rules);

    assertThat(host.networks.probeFirewall())
        .filteredOn(finding -> !finding.getPassed())
        .anyMatch(finding -> finding.getDetail().contains(detail));
    await("the removal", () -> !host.own().run("nft", "list ruleset").contains("skein"));
  }

  @ParameterizedTest
  @CsvSource({
    "--dport 80, 1",
    "-i eth0 --dport 80, 1",
    "-i eth9 --dport 80, 0",
    "--dport 5433, 0",
    "-d 192.0.2.0/24 --dport 80, 0"
  })
  void theDoctorNamesARefusalThatAlsoStopsTheClientsOfOtherNodes(String match, int warnings)
      throws IOException {
    run("iptables-nft -A FORWARD -p tcp %s -j DROP".formatted(match));
    host.attach("web", Mode.BRIDGE, List.of(), PortConfig.newBuilder().setTargetPort(80).build());
    assertThat(host.networks.probeFirewall()).allMatch(Finding::getPassed);

    hosts.host();
    hosts.publish();
    assertThat(host.networks.probeFirewall())
        .filteredOn(finding -> !finding.getPassed())
        .hasSize(warnings)
        .allMatch(it -> it.getDetail().matches(".*--dport 80 -j DROP.* other nodes .*80/tcp.*"));
  }

  @Test
  void theDoctorsPacketStaysOnTheNodeAndANativeRuleIsNamed() throws IOException {
    host.own().ip(List.of("route add default via " + STRANGER));
    hosts.wire.nft(
        "table ip seen { chain c { type filter hook prerouting priority 0; counter; }; }");
    assertThat(host.networks.probeFirewall()).hasSize(2).allMatch(Finding::getPassed);
    assertThat(hosts.wire.run("nft", "list ruleset")).contains("packets 0 ");

    host.own()
        .nft(
            "table inet wall { chain leaving { type filter hook forward priority 0; oifname"
                + " \"eth0\" drop; }; }");

    assertThat(host.networks.probeFirewall().getLast().getDetail())
        .contains("the rule \"oifname \"eth0\" drop # handle", "chain leaving in table inet wall");
  }
}
