package dev.skein.overlay;

import static dev.skein.overlay.Hosts.STRANGER;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.model.network.HostFirewalls;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Published ports obey the host's input rules, and the node reports what clients find.
@Tag("root")
final class InputRulesAsRootTest extends FirewalledHost {
  private static final Path DOCKER = Path.of("/var/cache/skein-tests/docker.io");

  /// Runs Docker's daemon until it has set up the firewall. All its files and processes end with
  /// the shell.
  private static final String START_DOCKER =
      """
      PATH=$0/usr/sbin:$0/usr/bin:$PATH
      mount -t tmpfs none /run
      mount -t tmpfs none /opt
      case $(dockerd --version) in
        *"version 20."*) echo '{"deprecated-key-path": "/run/key.json"}' ;;
        *) echo '{}' ;;
      esac >/run/daemon.json
      dockerd --data-root /run/data --storage-driver vfs --config-file /run/daemon.json >/run/log 2>&1 &
      until grep -qs 'API listen' /run/log; do
        kill -0 $! || { tail /run/log >&2; exit 1; }
        sleep 0.1
      done
      """;

  /// The chains that firewalld has with `eth0` in the zone `external`.
  private static final String FIREWALLD =
      """
      table inet firewalld {
        chain filter_IN_external_allow { tcp dport 22 ct state { new, untracked } accept; }
        chain filter_IN_external { jump filter_IN_external_allow; reject with icmpx admin-prohibited; }
        chain filter_IN_public { reject with icmpx admin-prohibited; }
        chain filter_IN_policy_allow-host-ipv6 { icmpv6 type nd-router-advert accept; }
        chain filter_INPUT_POLICIES {
          jump filter_IN_policy_allow-host-ipv6; iifname "eth0" goto filter_IN_external; goto filter_IN_public
        }
        chain filter_INPUT { type filter hook input priority 10;
          ct state { established, related } accept; ct status dnat accept; iifname "lo" accept
          jump filter_INPUT_POLICIES; reject with icmpx admin-prohibited
        }
        chain filter_FORWARD { type filter hook forward priority 10;
          ct state { established, related } accept; ct status dnat accept
          reject with icmpx admin-prohibited
        }
      }\
      """;

  private static final List<String> EXCEPTION = List.of("host-firewall:5433/tcp");

  private void settle() {
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
  }

  /// What a command would say about the port; empty if it is open.
  private String explanation(PortConfig port) {
    settle();
    return HostFirewalls.explainClosed(
            host.description().getHostFirewall(), HostFirewalls.policy(List.of()), port, false)
        .orElse("");
  }

  private void follow(String advice) throws IOException {
    for (var command : advice.split("\"", -1)[1].split(" && ", -1)) {
      if (command.startsWith("ufw ")) {
        ufw(command.substring("ufw ".length()));
      } else {
        run(command.replace("CLIENT_IP", OTHER_CLIENT));
      }
    }
  }

  private void iptables(String rules) throws IOException {
    run(("; " + rules).replace("; ", "; iptables-nft ").substring(2));
  }

  /// Compares the kernel and the report with what is expected, and follows any advice.
  private void check(String expected) throws IOException {
    var said = explanation(PORT);
    if (expected.equals("open")) {
      assertThat(said).isEmpty();
      awaitOpen(STRANGER);
    } else {
      assertThat(isOpen(STRANGER, 5433)).as("the port is open").isFalse();
      assertThat(said).contains(expected);
    }
    if (said.contains("to open it")) {
      follow(said);
      assertThat(explanation(PORT)).isEmpty();
      awaitOpen(STRANGER);
    }
  }

  private void awaitOpen(String client) throws IOException {
    await("the port", () -> isOpen(client, 5433));
  }

  @Test
  @Tag("slow")
  void besideTheRealDockerOnlyUfwsInputRulesDecide() throws IOException {
    assumeTrue(Files.exists(UFW), "needs ufw from tools/install-packages");
    assumeTrue(
        Files.exists(DOCKER) || Programs.find("dockerd").isPresent(),
        "needs docker.io from tools/install-packages");
    host.own()
        .run(
            "unshare",
            "--mount",
            "--pid",
            "--kill-child",
            "--mount-proc",
            "sh",
            "-ec",
            START_DOCKER,
            DOCKER.toString());
    assertThat(host.own().run("iptables", "-S", "FORWARD"))
        .contains("-P FORWARD DROP", "DOCKER-USER");
    database();
    proxy();
    check("open");

    ufw("--force enable");
    settle();
    assertThat(isOpen(STRANGER, 6433)).isFalse();
    check("\"ufw allow 5433/tcp\"");
    ufw("limit 5433/tcp");
    check("open");
    assertThat(isReportedAsBypassed()).isFalse();

    ufw("default allow incoming");
    ufw("deny 5433/tcp");
    check("by its rules for this port");
    await("the proxy", () -> isOpen(STRANGER, 6433));
  }

  @Test
  @Tag("slow")
  void theRealUfwOpensAPortByAForwardRuleAndForOneClient() throws IOException {
    assumeTrue(Files.exists(UFW), "needs ufw from tools/install-packages");
    database();
    ufw("--force enable");
    ufw("route allow 5433");
    check("open");
    ufw("route delete allow 5433");

    // As ufw-docker does.
    iptables(
        "-N DOCKER-USER; -I FORWARD -j DOCKER-USER; -A DOCKER-USER -j ufw-user-forward; -A"
            + " DOCKER-USER -p tcp --syn -d 172.16.0.0/12 -j DROP");
    var limited = PORT.toBuilder().setHostAddr(host.address());
    limited.getOptionsBuilder().addAllow(OTHER_CLIENT + "/32");
    follow(explanation(limited.build()));
    check("by its rules for this port");
    awaitOpen(OTHER_CLIENT);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          -P FORWARD DROP | open
          -P INPUT DROP; -A INPUT -p tcp --dport 80 -j ACCEPT | iptables-nft -A INPUT -p tcp --dport 5433 -j ACCEPT
          -A INPUT -j REJECT; -A FORWARD -i eth0 -j ACCEPT | iptables-nft -I INPUT
          -A INPUT -p tcp --dport 5433 -j DROP; -A FORWARD -p tcp --dport 5433 -j ACCEPT | by its rules
          -P INPUT DROP; -A FORWARD -p tcp --dport 80 -j ACCEPT | open
          -P INPUT DROP; -A INPUT -s 10.0.0.0/8 -p tcp --dport 5433 -j ACCEPT | by its rules
          -P INPUT DROP; -A FORWARD -s 10.0.0.0/8 -p tcp --dport 5433 -j ACCEPT | by its rules
          -N DOCKER-USER; -A FORWARD -j DOCKER-USER; -A DOCKER-USER -i eth0 -j DROP | -I DOCKER-USER -p tcp -m conntrack
          -A INPUT -p tcp --dport 5433 -m ttl --ttl-eq 7 -j ACCEPT; -A INPUT -p tcp --dport 5433 -j DROP | can't interpret
          -A FORWARD -m ttl --ttl-eq 7 -j ACCEPT; -A FORWARD -p tcp --dport 5433 -j DROP | can't interpret
          -N flood; -A INPUT -p tcp --syn -j flood; -A flood -m limit --limit 25/s -j RETURN; -A flood -j DROP | open
          """)
  void iptablesRules(String rules, String expected) throws IOException {
    iptables(rules);
    database();
    check(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          policy drop | nft add rule inet wall input tcp dport 5433 accept
          tcp dport 22 accept; reject | nft insert rule inet wall input
          policy drop; tcp dport 5433 limit rate 100/second accept | open
          add @seen { ip saddr limit rate over 100/second } drop; ip saddr @seen drop | open
          tcp dport 5433 ip saddr != @seen drop | can't interpret
          """)
  void nftablesRules(String rules, String expected) throws IOException {
    host.own()
        .nft(
            """
            table inet wall {
              set seen { type ipv4_addr; flags dynamic; size 9; }
              chain input { type filter hook input priority 0; %s; }
            }\
            """
                .formatted(rules));
    database();
    check(expected);
    assertThat(host.networks.probeFirewall().toString().contains("interpret the rule"))
        .isEqualTo(expected.contains("interpret"));
  }

  @Test
  void theAdviceForLegacyRulesAndForANativeForwardChainWorks() throws IOException {
    run("iptables-legacy -w -P INPUT DROP");
    host.own()
        .nft(
            "table inet wall { chain f { type filter hook forward priority 0; iifname eth0 drop; };"
                + " }");
    database();
    check("ct original proto-dst 5433 accept && iptables-legacy -A INPUT");
  }

  @Test
  void firewalldsZoneDecidesAlthoughItAcceptsAllTranslatedPackets() throws IOException {
    host.own().nft(FIREWALLD);
    database();
    assertThat(explanation(PORT)).contains("firewall-cmd --zone=external --add-port=5433/tcp &&");
    assertThat(isOpen(STRANGER, 5433)).isFalse();
    host.own().nft("add rule inet firewalld filter_IN_external_allow tcp dport 5433 accept");
    check("open");
  }

  @Test
  void aBanOfFail2banHoldsForThatClientOnly() throws IOException {
    iptables("-N f2b; -A INPUT -p tcp -j f2b; -A f2b -s %s -j REJECT".formatted(OTHER_CLIENT));
    database();
    check("open");
    assertThat(isOpen(OTHER_CLIENT, 5433)).isFalse();
  }

  /// An upgrade records exceptions from the first description, which precedes the first repair.
  @Test
  void aRestartedDaemonReportsTheFirewallBeforeItServesAnything() throws IOException {
    iptables("-P INPUT DROP");
    database();
    setPolicy(EXCEPTION);
    awaitOpen(STRANGER);
    host.networks.close();
    host.open("db");

    host.networks.firewalls().readHostFirewall();

    assertThat(host.description().getFirewall().getBypassedList())
        .anyMatch(span -> span.getFirst() <= 5433 && 5433 <= span.getLast());
    assertThat(isOpen(STRANGER, 5433)).as("the port keeps its previous rules").isTrue();
  }

  @Test
  void anExceptionOrAMissingPolicyBypassesInputRulesButNoForwardRule() throws IOException {
    iptables("-P INPUT DROP; -A INPUT -p tcp --dport 5433 -j DROP");
    iptables("-A FORWARD -s %s -j DROP".formatted(OTHER_CLIENT));
    database();
    check("by its rules");
    assertThat(host.description().getFirewall().getBypassed(0).getLast()).isEqualTo(65_535);

    setPolicy(EXCEPTION);
    awaitOpen(STRANGER);
    assertThat(isOpen(OTHER_CLIENT, 5433)).isFalse();
    setPolicy(List.of("host-firewall:5433/udp", "host-firewall:80/tcp"));
    check("by its rules");
    host.networks.setFirewallPolicy("db", TaskFirewallPolicy.getDefaultInstance());
    awaitOpen(STRANGER);
  }

  /// Under 0.9.0, clients on all interfaces and from all addresses have reached the port too.
  @ParameterizedTest
  @CsvSource({
    "-P INPUT DROP; -A INPUT -p tcp --dport 5433 -j ACCEPT, false",
    "-P INPUT DROP; -A INPUT -i eth0 -p tcp --dport 5433 -j ACCEPT, true",
    "-P INPUT DROP; -A INPUT -d NODE -p tcp --dport 5433 -j ACCEPT, true",
    "-A INPUT -i vpn+ -j DROP, true",
    "-A INPUT -s 10.0.0.0/8 -p tcp --dport 5433 -j DROP, true",
    "-A INPUT -s 10.0.0.0/8 -p tcp --dport 22 -j DROP, false",
    "-P INPUT DROP; -A INPUT ! -s 10.0.0.0/8 -p tcp --dport 5433 -j ACCEPT, true",
    "-P INPUT DROP; -A FORWARD ! -s 10.0.0.0/8 -p tcp --dport 5433 -j ACCEPT, true",
    "-P INPUT DROP; -A FORWARD -p tcp --dport 5433 -j ACCEPT, false",
    "-N ban; -A INPUT -j ban; -A ban -s 10.1.1.1 -j RETURN; -A ban -s 10.0.0.0/8 -j REJECT, true",
    "-N ok; -A INPUT -s 10.1.1.1 -j ok; -A ok -j ACCEPT; -A INPUT -s 10.0.0.0/8 -j DROP, true",
    "-A INPUT -p tcp --dport 5433 -j ACCEPT; -A INPUT -s 10.0.0.0/8 -j DROP, false",
    "-A FORWARD -s 10.0.0.0/8 -j DROP, false",
    "-A FORWARD -m ttl --ttl-eq 7 -j ACCEPT; -A FORWARD -s 10.0.0.0/8 -j DROP, true",
    "-A INPUT -i vpn+ -p tcp --dport 22 -j DROP, false"
  })
  void anUpgradeLearnsOfAPortThatIsClosedToSomeClients(String rules, boolean needsException)
      throws IOException {
    iptables(rules.replace("NODE", host.address()));

    assertThat(explanation(PORT)).isEmpty();
    assertThat(isReportedAsBypassed()).isEqualTo(needsException);
  }

  private boolean isReportedAsBypassed() {
    return host.description().getFirewall().getBypassedList().stream()
        .filter(span -> span.getProtocol().equals("tcp"))
        .anyMatch(span -> span.getFirst() <= 5433 && 5433 <= span.getLast());
  }

  /// Only the mesh's proxy serves IPv6.
  @ParameterizedTest
  @ValueSource(strings = {"INPUT", "FORWARD"})
  void anIpv6ClientObeysTheIpv6RulesOnly(String chain) throws IOException {
    var client = "2001:db8::fe";
    var node = "2001:db8::1";
    hosts.wire.ip(List.of("address add " + client + "/64 dev br0 nodad"));
    host.own().ip(List.of("address add " + node + "/64 dev eth0 nodad"));
    proxy();
    iptables("-A %s -p tcp --dport 6433 -j DROP".formatted(chain));
    settle();
    assertThat(isOpen(STRANGER, 6433)).isFalse();
    await("the port", () -> isOpen(client, node, 6433));

    run("iptables-nft -F; ip6tables-nft -A %s -p tcp --dport 6433 -j DROP".formatted(chain));
    settle();
    assertThat(isOpen(client, node, 6433)).isFalse();
    await("the port", () -> isOpen(STRANGER, 6433));
  }

  @ParameterizedTest
  @CsvSource({
    "FIREWALL_BYPASS_NEVER, INPUT, true, false",
    "FIREWALL_BYPASS_NEVER, FORWARD, true, false",
    "FIREWALL_BYPASS_ALWAYS, INPUT, false, true"
  })
  void theSettingOverridesThePolicy(
      FirewallBypass setting, String chain, boolean isExcepted, boolean isOpen) throws IOException {
    host.networks.firewalls().setBypass(setting);
    iptables("-P " + chain + " DROP");
    database();
    setPolicy(isExcepted ? EXCEPTION : List.of());
    check(isOpen ? "open" : "to open it");
  }

  @Test
  void nodesReachAReplicaBehindAClosedFirewallAndOthersDoNot() throws IOException {
    iptables("-P INPUT DROP");
    var peer = hosts.host();
    hosts.publish();
    setPolicy(List.of());
    var internal = PortConfig.newBuilder().setProtocol(Protocol.PROTOCOL_TCP).setTargetPort(80);
    var attached = host.attach("db", Mode.BRIDGE, List.of(), PORT, internal.build());
    hosts.serve(attached, "db");
    settle();

    assertThat(attached.ports()).hasSize(2);
    for (var port : attached.ports()) {
      assertThat(get(peer.own(), host.address(), port.getPublishedPort())).startsWith("db");
      assertThat(isOpen(STRANGER, port.getPublishedPort())).isFalse();
    }
  }

  @Test
  void aPortStaysClosedWhileTheDaemonRestarts() throws IOException {
    iptables("-P INPUT DROP");
    database();
    settle();

    host.networks.close();
    host.open("db");
    assertThat(isOpen(STRANGER, 5433)).isFalse();
    setPolicy(List.of());
    host.networks.start();
    check("to open it");
  }
}
