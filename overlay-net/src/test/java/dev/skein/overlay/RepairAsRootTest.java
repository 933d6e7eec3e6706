package dev.skein.overlay;

import static dev.skein.overlay.Hosts.STRANGER;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.dig;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.Diagnosis;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Damage, restarts and leftovers.
@Tag("root")
final class RepairAsRootTest {

  @RegisterExtension final Hosts hosts = new Hosts();

  @Test
  void whatSomebodyBreaksIsRestored() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    hosts.service("net", "b", "10.0.1.9");
    hosts.serve(hosts.wire, "world");
    var host = hosts.host();
    var a = host.task("a", "net", "10.0.1.2/24");
    hosts.host().task("b", "net", "10.0.1.3/24");
    var bridges = host.bridges();
    var tunnel =
        bridges.links().stream().filter(name -> name.startsWith("vx-")).findAny().orElseThrow();
    for (var damage :
        List.of(
            Map.entry(bridges, "ip link delete br-net"),
            Map.entry(bridges, "ip link set %s down"),
            Map.entry(bridges, "ip link delete %s"),
            Map.entry(bridges, "bridge fdb replace 02:42:0a:00:01:03 dev %s dst 192.0.2.77 self"),
            Map.entry(bridges, "ip neigh replace 10.0.1.3 lladdr 02:00:00:00:00:07 dev %s"),
            Map.entry(a, "ip link delete eth0"),
            Map.entry(a, "ip link delete gw0"),
            Map.entry(a, "nft flush table inet skein"),
            Map.entry(host.own(), "ip route flush root " + Uplinks.RANGE),
            Map.entry(host.own(), "sysctl net.ipv4.ip_forward=0"),
            Map.entry(host.own(), "nft flush ruleset"),
            Map.entry(host.own(), "iptables -P FORWARD DROP"))) {
      // The first repairs still see the node's own changes. After them, only news causes a listing.
      for (var i = 0; i < 3; i++) {
        hosts.pass(NodeNetworks.REPAIR_PERIOD);
      }
      damage.getKey().run(damage.getValue().formatted(tunnel).split(" "));
      a.ip(List.of("neigh flush all"));
      // The kernel's notice of a change of the host's tables needs no timer.
      if (!damage.getValue().matches("nft flush ruleset|iptables .*")) {
        assertThat(isCutOff(a, "10.0.1.9") || isCutOff(a, STRANGER)).as(damage.getValue()).isTrue();
        hosts.pass(NodeNetworks.REPAIR_PERIOD);
      }
      a.ip(List.of("neigh flush all"));
      await(
          "the repair of " + damage.getValue(),
          () -> !isCutOff(a, "10.0.1.9") && !isCutOff(a, STRANGER));
    }
    assertThat(host.networks.diagnose().getFindingsList()).allMatch(Diagnosis.Finding::getPassed);
  }

  @Test
  void repairsOfAnUntouchedNodeFindNoNewsAndMakeNone() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var host = hosts.host();
    host.task("a", "net", "10.0.1.2/24");
    try (var routes = new NetworkChanges(host.own(), NetworkChanges.ROUTES);
        var entries = new NetworkChanges(host.bridges(), NetworkChanges.NEIGHBOURS)) {
      assertThat(List.of(routes.any(), entries.any())).containsOnly(true);

      await(
          "a quiet repair",
          () -> {
            var filter = Firewall.version(host.own());
            hosts.pass(NodeNetworks.REPAIR_PERIOD);
            return !routes.any() && !entries.any() && Firewall.version(host.own()).equals(filter);
          });
    }
  }

  @Test
  void theNextDaemonKeepsRunningTasksWithoutManagersAndRemovesTheRest() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    hosts.service("net", "b", "10.0.1.9");
    var host = hosts.host();
    var a = host.task("a", "net", "10.0.1.2/24");
    var ended = host.task("ended", "net", "10.0.1.4/24");
    hosts.host().task("b", "net", "10.0.1.3/24");
    var links = linkNumbers(a);
    host.networks.close();
    var halfMade = Namespace.create(host.place.directory().resolve("half.net"));
    var notMounted = Files.createFile(host.place.directory().resolve("begun.net"));

    assertThat(get(a, "10.0.1.9")).startsWith("b");
    host.start("a");
    await("the name server", () -> a.run("ss", "-ltn").contains("127.0.0.11"));
    assertThat(get(a, dig(a, "b").getFirst())).startsWith("b");
    assertThat(linkNumbers(a)).isEqualTo(links);
    assertThat(List.of(ended.file(), halfMade.file(), notMounted)).noneMatch(Files::exists);
  }

  private static String linkNumbers(Namespace namespace) throws IOException {
    return namespace.run("ip", "-oneline", "link").replaceAll("<.*", "");
  }

  /// `-Dskein.rounds=1000` makes it the long test.
  @Test
  void attachingAndDetachingLeavesNothingAndSparesWhatOthersMade() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var host = hosts.host();
    host.own()
        .nft(
            "table inet theirs { chain forward { type filter hook forward priority 0; policy drop;"
                + " }; }");
    var rules = host.own().run("nft", "list", "ruleset");
    var links = host.own().links();
    var address = List.of(host.allocate("task", "net", "10.0.1.2/24"));
    for (var i = 0; i < Integer.getInteger("skein.rounds", 20); i++) {
      var id = "task" + i / 2;
      var task = hosts.serve(host.attach(id, Mode.OVERLAY, address), id);
      assertThat(task.links()).contains("eth0", "gw0");
      host.networks.detach(id);
    }

    await("the removal", () -> !Files.exists(host.place.directory()));
    assertThat(host.own().links()).isEqualTo(links);
    assertThat(host.own().run("nft", "list", "ruleset")).isEqualTo(rules);
    assertThat(host.own().run("ss", "-lun")).doesNotContain("4789");
    assertThat(host.own().run("cat", "/proc/sys/net/ipv4/ip_forward")).isEqualTo("0\n");
  }

  @Test
  void theDoctorTellsAClosedPortFromAWrongMtuAndThePartitionHeals() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var host = hosts.host();
    var a = host.task("a", "net", "10.0.1.2/24");
    var closed = hosts.host();
    closed.task("b", "net", "10.0.1.3/24");
    hosts.host().task("c", "net", "10.0.1.4/24");
    closed.own().run("iptables", "-A", "INPUT", "-p", "udp", "--dport", "4789", "-j", "DROP");
    hosts.wire.ip(List.of("link set h3 mtu 1400"));

    var findings = host.networks.diagnose();
    assertThat(findings.getFindings(1).getDetail())
        .contains("open UDP port 4789 between 192.0.2.1 and 192.0.2.2");
    assertThat(findings.getFindings(2).getDetail()).contains("those of 1450 bytes don't");
    closed.own().run("iptables", "-F", "INPUT");
    assertThat(get(a, "10.0.1.3")).startsWith("b");
  }
}
