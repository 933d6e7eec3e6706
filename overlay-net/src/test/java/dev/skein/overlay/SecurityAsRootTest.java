package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.network.Networks;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.PortConfig;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// What others on the wire can read and inject. WireGuard is `wireguard-go`, which every kernel
/// runs.
@Tag("root")
final class SecurityAsRootTest {

  @RegisterExtension final Hosts hosts = new Hosts();

  /// They stay open: a program that a repair starts may hold a closed socket's port for a moment.
  private final Map<Namespace, DatagramChannel> listeners = new HashMap<>();

  @Test
  void aCaptureShowsThePlainNetworkButNotTheEncryptedOne() throws IOException {
    hosts.network("plain", "10.0.1.0/24");
    hosts.network("safe", "10.0.2.0/24").putOptions(Networks.ENCRYPTED_OPTION, "");
    var one = hosts.host("wireguard-go");
    var two = hosts.host();
    var plain = one.task("a", "plain", "10.0.1.2/24");
    var safe = one.task("b", "safe", "10.0.2.2/24");
    two.task("postcard", "plain", "10.0.1.3/24");
    two.task("loveletter", "safe", "10.0.2.3/24");
    var file = hosts.directory.resolve("capture");
    hosts.closeLater(() -> Files.delete(file));
    var command = hosts.wire.command("tcpdump", "-nlA", "--immediate-mode", "-s2000", "-i", "h1");
    var capture =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(file.toFile()).start();
    hosts.closeLater(() -> capture.destroyForcibly().waitFor());
    await("the capture", () -> Files.readString(file).contains("listening on"));

    assertThat(get(safe, "10.0.2.3")).isEqualTo("loveletter 10.0.2.2");
    assertThat(safe.run("ping", "-c1", "-Mdo", "-s1362", "10.0.2.3")).contains("1 received");
    get(plain, "10.0.1.3");
    await("the plain answer", () -> Files.readString(file).contains("postcard"));
    assertThat(Files.readString(file))
        .contains("192.0.2.2.4790")
        .doesNotContain("loveletter", "10.0.2.3");
    // Not even a member gets plaintext into it.
    assertThat(injects(two.own(), 4098, safe, "0a000202")).isFalse();
  }

  @Test
  void aKeySurvivesTheDaemonsRestartAndIsRotated() throws IOException {
    hosts.network("safe", "10.0.2.0/24").putOptions(Networks.ENCRYPTED_OPTION, "");
    var host = hosts.host("wireguard-go");
    var a = host.task("a", "safe", "10.0.2.2/24");
    hosts.host("wireguard-go").task("b", "safe", "10.0.2.3/24");
    var key = host.description().getWireguardKey();

    host.networks.close();
    host.start("a");
    assertThat(host.description().getWireguardKey()).isEqualTo(key);
    assertThat(get(a, "10.0.2.3")).startsWith("b");
    hosts.pass(NodeNetworks.KEY_PERIOD);
    hosts.publish();
    assertThat(host.description().getWireguardKey()).isNotEqualTo(key);
    assertThat(get(a, "10.0.2.3")).startsWith("b");
  }

  @Test
  void anEncryptedNetworkRestsAndIsStillRepaired() throws IOException {
    hosts.network("safe", "10.0.2.0/24").putOptions(Networks.ENCRYPTED_OPTION, "");
    var host = hosts.host("wireguard-go");
    host.task("a", "safe", "10.0.2.2/24");
    var inside = host.bridges();
    var link = inside.links().stream().filter(it -> it.startsWith("wg-")).findAny().orElseThrow();
    Namespace.Action<String> state =
        () ->
            inside.run("ip", "route")
                + inside.run("nft", "list ruleset")
                + inside.run("wg", "show", link, "listen-port");
    var whole = state.run();
    for (var damage :
        List.of("ip route delete default", "nft flush ruleset", "wg set %s listen-port 9")) {
      try (var news =
          new NetworkChanges(inside, NetworkChanges.ROUTING | NetworkChanges.NEIGHBOURS)) {
        await(
            "a quiet repair",
            () -> {
              var _ = news.any();
              hosts.pass(NodeNetworks.REPAIR_PERIOD);
              hosts.pass(NodeNetworks.REPAIR_PERIOD);
              return !news.any();
            });
      }
      inside.run(damage.formatted(link).split(" "));
      hosts.pass(NodeNetworks.REPAIR_PERIOD);
      assertThat(state.run()).as(damage).isEqualTo(whole);
    }
  }

  @Test
  void nodesOnLoopbackAddressesEncryptTooAndOddPeersDoNoHarm() throws IOException {
    hosts.network("safe", "10.0.2.0/24").putOptions(Networks.ENCRYPTED_OPTION, "");
    for (var address : List.of("0.0.0.0", "255.255.255.255", "fe80::1", "::1")) {
      var key = new byte[32];
      key[0] = (byte) hosts.otherPeers.size();
      hosts.otherPeers.add(
          NetworkPeer.newBuilder()
              .setNodeId(address)
              .setAddr(address)
              .setWireguardKey(ByteString.copyFrom(key))
              .build());
    }
    var one = hosts.node(hosts.wire, "127.0.1.1", "");
    var a = one.task("a", "safe", "10.0.2.2/24");
    hosts.node(hosts.wire, "127.0.1.2", "").task("b", "safe", "10.0.2.3/24");

    assertThat(get(a, "10.0.2.3")).isEqualTo("b 10.0.2.2");
    assertThat(one.bridges().run("wg", "show")).contains("latest handshake");
  }

  @Test
  void aNodeWithoutWireGuardRefusesAnEncryptedNetwork() throws IOException {
    hosts.network("safe", "10.0.2.0/24").putOptions(Networks.ENCRYPTED_OPTION, "");
    var host = hosts.host("no-wireguard");

    assertThat(host.description().getCapabilitiesList())
        .filteredOn(Capability::getAvailable)
        .extracting(Capability::getName)
        .contains(Networks.OVERLAY_CAPABILITY)
        .doesNotContain(Networks.ENCRYPTION_CAPABILITY);
    assertThatThrownBy(() -> host.task("a", "safe", "10.0.2.2/24"))
        .hasMessageContaining("can't encrypt network safe: no-wireguard is missing");
    assertThat(host.place.directory()).doesNotExist();
  }

  @Test
  void onlyMembersThemselvesMaySendVxlan() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var one = hosts.host();
    var member = hosts.host();
    var victim = one.task("a", "net", "10.0.1.2/24");
    var near = hosts.serve(one.attach("near", Mode.BRIDGE, List.of()), "near");
    var far = hosts.serve(member.attach("far", Mode.BRIDGE, List.of()), "far");

    for (var other : List.of(hosts.wire, near, far)) {
      assertThat(injects(other, 4097, victim, "0a000102")).as(other.toString()).isFalse();
    }
    await("a member's packet", () -> injects(member.own(), 4097, victim, "0a000102"));
  }

  @Test
  void onlyMembersReachTheTaskBehindAPortWithAnAddress() throws IOException {
    var host = hosts.host();
    var member = hosts.host();
    hosts.publish();
    var confined = PortConfig.newBuilder().setTargetPort(80).setHostAddr("127.0.0.1").build();
    var attached = host.attach("db", Mode.BRIDGE, List.of(), confined);
    hosts.serve(attached, "db");
    var port = attached.ports().getFirst().getPublishedPort();
    assertThat(get(member.own(), host.address(), port)).isEqualTo("db " + member.address());
    assertThat(get(host.own(), host.address(), port)).startsWith("db");
    try (var socket = hosts.wire.call(() -> SocketChannel.open().socket())) {
      assertThatThrownBy(() -> socket.connect(new InetSocketAddress(host.address(), port), 200))
          .isInstanceOf(SocketTimeoutException.class);
    }
    // The same target is also published for everybody.
    var both =
        host.attach(
            "web", Mode.BRIDGE, List.of(), confined, confined.toBuilder().clearHostAddr().build());
    hosts.serve(both, "web");
    assertThat(get(hosts.wire, host.address(), both.ports().getFirst().getPublishedPort()))
        .isEqualTo("web " + Hosts.STRANGER);
  }

  @Test
  void theHostRoutesForItsNeighboursOnlyIfItsAdministratorWantsThat() throws IOException {
    var host = hosts.host();
    var behind = hosts.serve(hosts.namespace("behind"), "behind");
    host.own()
        .ip(
            List.of(
                "link add eth1 up type veth peer name eth0 netns " + behind.file(),
                "address add 10.7.0.1/24 dev eth1"));
    behind.ip(
        List.of(
            "link set eth0 up",
            "address add 10.7.0.2/24 dev eth0",
            "route add default via 10.7.0.1"));
    hosts.wire.ip(List.of("route add default via " + host.address()));
    var task = hosts.serve(host.attach("a", Mode.BRIDGE, List.of()), "a");

    assertThat(get(task, "10.7.0.2")).startsWith("behind");
    assertThat(isCutOff(hosts.wire, "10.7.0.2")).isTrue();
    host.own().nft("flush ruleset");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(isCutOff(hosts.wire, "10.7.0.2")).isTrue();
    host.own().sysctl("net.ipv4.ip_forward", "1");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(get(hosts.wire, "10.7.0.2")).startsWith("behind");
    host.leave();
    assertThat(get(hosts.wire, "10.7.0.2")).startsWith("behind");
  }

  /// Whether a datagram in a hand-made VXLAN packet to the first host reaches its task.
  private boolean injects(Namespace from, int vni, Namespace task, String hexAddress)
      throws IOException {
    var header = "4500001d000000004011%04x" + hexAddress.substring(0, 6) + "07" + hexAddress;
    var words = ByteBuffer.wrap(HexFormat.of().parseHex(header.formatted(0))).asCharBuffer();
    var checksum = 0xffff - words.chars().sum() % 0xffff;
    var vxlanAndEthernet = "08000000%06x000242%s0200000000070800".formatted(vni, hexAddress);
    var toPort81 = "005100510009000000";
    var packet = HexFormat.of().parseHex(vxlanAndEthernet + header.formatted(checksum) + toPort81);
    if (!listeners.containsKey(task)) {
      listeners.put(
          task,
          hosts.closeLater(
              task.call(() -> DatagramChannel.open().bind(new InetSocketAddress(81)))));
    }
    var listener = listeners.get(task);
    try {
      hosts.flow(from, "192.0.2.1", 4789).write(ByteBuffer.wrap(packet));
      listener.socket().setSoTimeout(200);
      listener.socket().receive(new DatagramPacket(new byte[1], 1));
      return true;
    } catch (SocketTimeoutException e) {
      return false;
    }
  }
}
