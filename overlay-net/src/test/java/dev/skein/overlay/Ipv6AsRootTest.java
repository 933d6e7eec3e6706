package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// The tasks' way out by IPv6.
@Tag("root")
final class Ipv6AsRootTest {
  private static final String WORLD = "2001:db8::fe";

  @RegisterExtension final Hosts hosts = new Hosts();

  private void connect(Host host) throws IOException {
    hosts.wire.ip(
        List.of(
            "address add " + WORLD + "/64 dev br0 nodad", "address add fe80::fe/64 dev br0 nodad"));
    host.own().ip(List.of("address add 2001:db8::1/64 dev eth0 nodad"));
    hosts.serve(hosts.wire, "world");
  }

  /// Sends a router advertisement.
  private void advertise(int seconds) throws IOException {
    var packet = HexFormat.of().parseHex("860000004000%04x0000000000000000".formatted(seconds));
    var file = Files.write(hosts.directory.resolve("advertisement"), packet);
    try {
      // The option is IPV6_MULTICAST_HOPS.
      var to = "IP6-SENDTO:[ff02::1]:58,so-bindtodevice=br0,setsockopt-int=41:18:255";
      hosts.wire.run("socat", "-u", file.toString(), to);
    } finally {
      Files.delete(file);
    }
  }

  private static boolean hasRouter(Host host) throws IOException {
    return host.own().run("ip", "-6", "route").contains("default via");
  }

  @Test
  void tasksGetOutWhileTheHostKeepsItsRouterAndRoutesForNobodyElse() throws IOException {
    hosts.network("open", "10.0.1.0/24", "fd00:1::/64");
    hosts.network("closed", "10.0.2.0/24").setInternal(true);
    var host = hosts.host();
    connect(host);
    var behind = hosts.serve(hosts.namespace("behind"), "behind");
    host.own()
        .ip(
            List.of(
                "link add lan up type veth peer name eth0 netns " + behind.file(),
                "address add 2001:db8:1::1/64 dev lan nodad"));
    behind.ip(
        List.of(
            "link set eth0 up",
            "address add 2001:db8:1::2/64 dev eth0 nodad",
            "route add default via 2001:db8:1::1"));
    hosts.wire.ip(
        List.of(
            "route add 2001:db8:1::/64 via 2001:db8::1", "route add fec0::/10 via 2001:db8::1"));
    await(
        "the router",
        () -> {
          advertise(600);
          return hasRouter(host);
        });
    var settings = settings(host.own());

    var open = host.task("open", "open", "10.0.1.2/24", "fd00:1::2/64");
    var closed = host.task("closed", "closed", "10.0.2.2/24");

    assertThat(get(open, WORLD)).isEqualTo("world 2001:db8:0:0:0:0:0:1");
    assertThat(isCutOff(closed, WORLD)).isTrue();
    assertThat(hasRouter(host)).isTrue();
    advertise(0);
    await("the router's leave", () -> !hasRouter(host));
    assertThat(get(open, "2001:db8:1::2")).startsWith("behind");
    assertThat(isCutOff(hosts.wire, "2001:db8:1::2")).isTrue();
    var own = open.run("ip", "-6", "route").replaceFirst("(?s).* src (fec0\\S+).*", "$1");
    assertThat(own).startsWith("fec0");
    assertThat(isCutOff(hosts.wire, own)).isTrue();

    host.own().run("nft", "flush ruleset");
    await("the guard", () -> host.own().run("nft", "list tables").contains("ip6 skein_forward"));
    assertThat(isCutOff(hosts.wire, "2001:db8:1::2")).isTrue();
    host.leave();
    assertThat(settings(host.own())).isEqualTo(settings);
    assertThat(host.own().run("nft", "list ruleset")).isEmpty();
  }

  private static String settings(Namespace host) throws IOException {
    return host.run("sysctl", "-a", "-r", "ipv6.conf.*(forwarding|accept_ra)$");
  }

  @Test
  void aTaskGetsIpv6OnlyWhenItsNodeDoesAndStillPrefersIpv4() throws IOException {
    var host = hosts.host();
    hosts.publish();
    host.own().run("ip6tables-nft", "-P", "FORWARD", "DROP");
    var task = hosts.serve(host.attach("a", Mode.BRIDGE, List.of()), "a");
    assertThat(task.run("ip", "-6", "address", "show", "dev", "eth0")).isEmpty();
    assertThat(host.own().setting("net.ipv6.conf.all.forwarding")).isEqualTo("0");

    connect(host);
    hosts.pass(NodeNetworks.REPAIR_PERIOD);

    assertThat(get(task, WORLD)).startsWith("world");
    var dns =
        new ProcessBuilder(
                hosts.wire.command(
                    "dnsmasq",
                    "-kRh",
                    "-C/dev/null",
                    "--pid-file=",
                    "--address=/six.test/" + WORLD))
            .start();
    hosts.closeLater(() -> dns.destroyForcibly().waitFor());
    await("the name server", () -> hosts.wire.run("ss", "-Hlun").contains(":53 "));
    assertThat(Hosts.dig(task, "six.test AAAA")).containsExactly(WORLD);
    var lookUp =
        "mount -t tmpfs none /etc; printf '%s both\\n' $0 $1 >/etc/hosts;"
            + " echo 'multi on' >/etc/host.conf; getent -s files ahosts both";
    assertThat(task.run("unshare", "--mount", "sh", "-ec", lookUp, WORLD, Hosts.STRANGER))
        .startsWith(Hosts.STRANGER)
        .contains(WORLD);
  }
}
