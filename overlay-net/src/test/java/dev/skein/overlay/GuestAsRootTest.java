package dev.skein.overlay;

import static dev.skein.overlay.Hosts.ask;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A task's namespace as the router of a virtual machine.
@Tag("root")
final class GuestAsRootTest {
  static final PortConfig PORT =
      PortConfig.newBuilder()
          .setTargetPort(80)
          .setPublishedPort(18_080)
          .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
          .build();

  @RegisterExtension final Hosts hosts = new Hosts();

  @Test
  void aGuestIsAMemberOfItsNetworksAndNothingMore() throws IOException {
    hosts.network("front", "10.0.1.0/24", "fd00:1::/64");
    hosts.network("back", "10.0.2.0/24");
    hosts.service("front", "vm", "10.0.1.8", "fd00:1::8");
    hosts.service("front", "web", "10.0.1.9");
    var h1 = hosts.host();
    var h2 = hosts.host();
    var web = h2.task("web.1", "front", "10.0.1.3/24", "fd00:1::3/64");
    var db = h1.task("db.1", "back", "10.0.2.3/24");
    var joined =
        List.of(
            h1.allocate("vm.1", "front", "10.0.1.2/24", "fd00:1::2/64"),
            h1.allocate("vm.1", "back", "10.0.2.2/24"));
    var task = h1.attach(StandIn.request(Mode.OVERLAY, joined, PORT));
    var router = new Namespace(Objects.requireNonNull(task.namespace()));
    // The namespace answers and sends probes while no guest runs.
    for (var host : List.of(h1, h2)) {
      assertThat(host.networks.diagnose().getFindingsList())
          .hasSize(2)
          .allMatch(Finding::getPassed);
    }
    var guest = new StandIn(hosts, task).inside;
    hosts.serve(hosts.wire, "outside");

    assertThat(get(guest, "10.0.1.9")).isEqualTo("web.1 10.0.1.2");
    assertThat(get(guest, "fd00:1::3")).isEqualTo("web.1 fd00:1:0:0:0:0:0:2");
    assertThat(get(guest, "10.0.2.3")).isEqualTo("db.1 10.0.2.2");
    assertThat(get(guest, Hosts.STRANGER)).isEqualTo("outside 192.0.2.1");
    assertThat(get(guest, "10.0.1.8")).isEqualTo("vm 10.0.1.1");
    assertThat(get(guest, "fd00:1::8")).startsWith("vm fe80:");
    assertThat(get(web, "10.0.1.8")).isEqualTo("vm 10.0.1.3");
    assertThat(get(web, "fd00:1::2")).isEqualTo("vm fd00:1:0:0:0:0:0:3");
    assertThat(ask(hosts.flow(db, "10.0.2.2", 80))).isEqualTo("vm");
    assertThat(get(hosts.wire, h1.address(), 18_080)).isEqualTo("vm " + Hosts.STRANGER);
    // As a health check does.
    assertThat(get(router, "10.0.1.2")).isEqualTo("vm 10.0.1.1");

    // A neighbour can't pass through the namespace, and the guest can't be somebody else.
    db.ip(List.of("route add 10.0.1.0/24 via 10.0.2.2"));
    guest.ip(
        List.of("address add 10.0.1.77/32 dev eth0", "route add 10.0.1.3 dev eth0 src 10.0.1.77"));
    web.nft(
        "add table ip seen { chain arriving { type filter hook input priority 0; ip saddr {"
            + " 10.0.2.3, 10.0.1.77 } counter; }; }");
    assertThat(isCutOff(db, "10.0.1.3")).isTrue();
    assertThat(isCutOff(guest, "10.0.1.3")).isTrue();
    assertThat(web.run("nft", "list table ip seen")).contains("packets 0 ");

    h1.networks.close();
    assertThat(get(guest, "10.0.1.9")).isEqualTo("web.1 10.0.1.2");
    router.nft("flush ruleset");
    h1.start("vm.1", "db.1");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(h1.networks.ownNetwork("vm.1")).contains(task);
    assertThat(get(web, "10.0.1.8")).isEqualTo("vm 10.0.1.3");
    for (var transport : List.of("+notcp", "+tcp")) {
      assertThat(guest.run("dig", "@10.0.1.1", "+short", "+time=20", transport, "web"))
          .isEqualTo("10.0.1.9\n");
    }
    assertThat(guest.run("dig", "@10.0.1.1", "+short", "+time=20", "erp")).isEqualTo("10.0.1.2\n");
  }

  @Test
  void aGuestOnTheBridgeGetsItsSettingsByDhcp() throws IOException {
    var host = hosts.host();
    hosts.publish();
    var task = host.attach(StandIn.request(Mode.BRIDGE, List.of(), PORT));
    var guest = new StandIn(hosts, task).inside;
    var neighbour = hosts.serve(host.attach("c", Mode.BRIDGE, List.of()), "c");
    assertThat(get(neighbour, task.addresses().getFirst())).startsWith("vm 169.254.");
    assertThat(get(hosts.wire, host.address(), 18_080)).isEqualTo("vm " + Hosts.STRANGER);

    guest.ip(List.of("address flush dev eth0"));
    var script = hosts.directory.resolve("script");
    Files.writeString(script, "#!/bin/sh\necho $1 $ip/$mask $router $dns $mtu $hostname $search\n");
    hosts.closeLater(() -> Files.delete(script));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));

    assertThat(
            guest.run(
                "busybox",
                "udhcpc",
                "-fnq",
                "-T1",
                "-t30",
                "-r",
                "10.9.9.9",
                "-s",
                script.toString()))
        .contains("bound 192.0.0.2/29 192.0.0.1 192.0.0.1 1500 erp example.org");
  }
}
