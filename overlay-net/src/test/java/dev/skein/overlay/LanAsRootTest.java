package dev.skein.overlay;

import static dev.skein.overlay.Hosts.STRANGER;
import static dev.skein.overlay.Hosts.ask;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.skein.host.net.Namespace;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.MulticastSocket;
import java.net.NetworkInterface;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tasks and guests on the hosts' wire, whose bridge is the LAN's switch.
@Tag("root")
final class LanAsRootTest {
  private static final String ADDRESS = "192.0.2.50";
  private static final String MAC = "02:42:c0:00:02:32";
  private static final String GUEST_MAC = "52:54:00:12:34:56";
  private static final PortConfig PORT = GuestAsRootTest.PORT;

  @RegisterExtension final Hosts hosts = new Hosts();

  @ParameterizedTest
  @ValueSource(strings = {Lans.MACVLAN, Lans.BRIDGE})
  void aContainerIsAHostOfTheLanAlsoAfterARepair(String driver) throws IOException {
    lan(driver, "", "192.0.2.0/24", "2001:db8::/64");
    hosts.table("lan").getNetworkBuilder().getSpecBuilder().putOptions(Networks.MTU_OPTION, "1400");
    var h1 = host(driver);
    var parent = link(h1.own(), parent(driver));
    hosts.wire.ip(
        List.of("address add 198.51.100.9/32 dev lo", "address add 2001:db8::1/64 dev br0 nodad"));
    h1.own().ip(List.of("route add default via " + STRANGER));
    hosts.serve(hosts.wire, "router");
    var joined = List.of(h1.allocate("web.1", "lan", ADDRESS + "/24", "2001:db8::50/64"));
    var udp = PORT.toBuilder().setProtocol(Protocol.PROTOCOL_UDP).build();
    var web = hosts.serve(h1.attach("web.1", Mode.OVERLAY, joined, PORT, udp), "web");

    assertThat(switchPort(MAC)).isEqualTo("h1");
    assertThat(link(web, "eth0")).contains(MAC, "mtu 1400");
    assertThat(link(h1.own(), parent(driver))).isEqualTo(parent);
    assertThat(get(hosts.wire, ADDRESS)).isEqualTo("web " + STRANGER);
    assertThat(get(hosts.wire, "2001:db8::50")).startsWith("web ");
    assertThat(get(web, "198.51.100.9")).isEqualTo("router " + ADDRESS);
    assertThat(web.run("ip", "-6", "route")).contains("default via 2001:db8::1");
    assertThat(Hosts.dig(web, "web.1")).containsExactly(ADDRESS);
    assertThat(h1.networks.diagnose().getFindingsList())
        .anyMatch(each -> each.getCheck().equals("lan to its gateway " + STRANGER))
        .allMatch(Finding::getPassed);
    // The answers of a published port take the way of the request.
    for (var client : List.of(STRANGER, "198.51.100.9")) {
      hosts.wire.ip(List.of("route replace %s dev br0 src %s".formatted(h1.address(), client)));
      assertThat(get(hosts.wire, h1.address(), 18_080)).isEqualTo("web " + client);
      assertThat(ask(hosts.flow(hosts.wire, h1.address(), 18_080))).isEqualTo("web");
    }
    assertThat(ask(hosts.flow(h1.own(), h1.address(), 18_080))).isEqualTo("web");
    assertThat(
            hosts.wire.run(
                "sh", "-c", "busybox arping -c1 -w1 -I br0 %s || true".formatted(uplink(h1))))
        .doesNotContain(MAC);

    h1.networks.close();
    assertThat(get(hosts.wire, ADDRESS)).startsWith("web ");
    web.ip(List.of("link delete eth0"));
    h1.start("web.1");
    await("the link", () -> !isCutOff(hosts.wire, ADDRESS));
    assertThat(get(web, "198.51.100.9")).isEqualTo("router " + ADDRESS);

    h1.networks.detach("web.1");
    await("the removal", () -> !Files.exists(h1.place.directory()));
    assertThat(h1.own().links()).noneMatch(name -> name.startsWith("sk"));
    assertThat(h1.own().run("nft", "list ruleset")).doesNotContain("skein", "mark");
  }

  @Test
  void anAddressInUseIsRefusedAndAPredecessorIsAwaited() throws IOException {
    lan(Lans.MACVLAN, "", "192.0.2.0/24");
    var h1 = hosts.host();
    var h2 = hosts.host();
    var h3 = hosts.host();
    h1.task("web.1", "lan", ADDRESS + "/24");
    var same = List.of(h2.allocate("web.2", "lan", ADDRESS + "/24"));
    var routers = List.of(h3.allocate("db.1", "lan", STRANGER + "/24"));
    var nodes = List.of(h3.allocate("db.2", "lan", h3.address() + "/24"));

    var elsewhere = attachLater(h2, "web.2", same);
    var beside = attachLater(h1, "web.3", same);
    assertThatIOException()
        .isThrownBy(() -> h3.attach("db.1", Mode.OVERLAY, routers))
        .withMessageContaining("02:00:00:00:00:01 on the LAN has the address " + STRANGER);
    assertThatIOException()
        .isThrownBy(() -> h3.attach("db.2", Mode.OVERLAY, nodes))
        .withMessageContaining("this node has the address");
    assertThat(elsewhere.join()).contains("an earlier task (" + MAC + ") still has the address");
    assertThat(beside.join()).contains("task web.1 has the MAC address " + MAC);
    assertThat(switchPort(MAC)).isEqualTo("h1");

    var successor = attachLater(h1, "web.4", same);
    await("its namespace", () -> h1.networks.ownNetwork("web.4").isPresent());
    h1.networks.detach("web.1");
    assertThat(successor.join()).isEmpty();
    h1.networks.detach("web.4");
    h2.attach("web.5", Mode.OVERLAY, same);
    assertThat(switchPort(MAC)).isEqualTo("h2");
  }

  @ParameterizedTest
  @ValueSource(strings = {Lans.MACVLAN, Lans.BRIDGE})
  void aGuestIsOnTheLanOfOneNodeAtATime(String driver) throws IOException {
    lan(driver, "");
    var h1 = host(driver);
    var h2 = host(driver);
    var request = machine(List.of(h1.allocate("vm.1", "lan")));
    var task = h1.attach(request);
    assertThat(switchPort(GUEST_MAC)).isEqualTo("h1");
    assertThat(task.cards())
        .singleElement()
        .matches(card -> card.getLan() && card.getMtu() == 1500);
    assertThat(namespace(task).links()).containsExactlyInAnyOrder("lo", "eth0", "skguest0");
    var guest = new StandIn(hosts, task);

    serveDhcp();
    assertThat(guest.inside.run("sh", "-c", "busybox udhcpc -fnq -T1 -t30 -s /bin/true 2>&1"))
        .contains("lease of " + ADDRESS + " obtained");
    guest.inside.ip(List.of("address add " + ADDRESS + "/24 dev eth0"));
    assertThat(get(hosts.wire, ADDRESS)).isEqualTo("vm " + STRANGER);
    for (var everyone : List.of("192.0.2.255", "239.1.2.3")) {
      requireHeard(hosts.wire, "br0", everyone, guest.inside, "eth0");
      requireHeard(guest.inside, "eth0", everyone, hosts.wire, "br0");
    }

    // The target passes no frame before the switch, and takes none away from its other tasks.
    var arrived = h2.attach(request.arriving("job", h1.address()));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(arrived.cards()).isEqualTo(task.cards());
    assertThat(switchPort(GUEST_MAC)).isEqualTo("h1");
    assertThat(link(namespace(arrived), "skguest0")).doesNotContain("UP");
    assertThat(link(namespace(arrived), "eth0").contains("UP"))
        .isEqualTo(driver.equals(Lans.BRIDGE));
    guest.pause();
    h2.networks.importFlows("vm.1", h1.networks.exportFlows("vm.1"));
    h2.networks.activate("vm.1");
    await("the announcement", () -> switchPort(GUEST_MAC).equals("h2"));
    guest.resume(arrived);
    h1.networks.handOver("vm.1", "job", h2.address());
    assertThat(get(hosts.wire, ADDRESS)).startsWith("vm ");
    await("the source's removal", () -> !Files.exists(h1.place.directory()));

    h2.networks.close();
    assertThat(get(hosts.wire, ADDRESS)).startsWith("vm ");
    h2.start("vm.1");
    for (var damage : List.of("nft flush ruleset", "ip link delete eth0")) {
      hosts.pass(NodeNetworks.REPAIR_PERIOD);
      namespace(arrived).run(damage.split(" "));
      hosts.pass(NodeNetworks.REPAIR_PERIOD);
      assertThat(get(hosts.wire, ADDRESS)).startsWith("vm ");
      assertThat(h2.networks.diagnose().getFindingsList()).allMatch(Finding::getPassed);
    }
  }

  @Test
  void thePortsOfAGuestOnALanLeadToItsRoutedCardAndSurviveAMigration() throws IOException {
    lan(Lans.MACVLAN, "");
    hosts.network("back", "10.0.2.0/24");
    var h1 = hosts.host();
    var h2 = hosts.host();
    var joined = List.of(h1.allocate("vm.1", "lan"), h1.allocate("vm.1", "back", "10.0.2.2/24"));
    var port = PORT.toBuilder().setTargetPort(81).build();
    var request = machine(joined, port);
    var guest = new StandIn(hosts, h1.attach(request));
    guest.inside.ip(List.of("address add " + ADDRESS + "/24 dev eth0"));
    var listener =
        hosts.closeLater(
            guest.inside.call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(81))));
    var client = hosts.closeLater(hosts.wire.call(() -> SocketChannel.open().socket()));
    client.connect(new InetSocketAddress(h1.address(), 18_080), Hosts.PATIENCE_MILLIS);
    var server = hosts.closeLater(listener.accept().socket());
    assertThat(server.getInetAddress().getHostAddress()).isEqualTo("10.0.2.1");

    var arrived = h2.attach(request.arriving("job", h1.address()));
    guest.pause();
    h2.networks.importFlows("vm.1", h1.networks.exportFlows("vm.1"));
    h2.networks.activate("vm.1");
    guest.resume(arrived);
    h1.networks.handOver("vm.1", "job", h2.address());

    for (var ends : List.of(List.of(client, server), List.of(server, client))) {
      ends.getFirst().getOutputStream().write(7);
      ends.getLast().setSoTimeout(Hosts.PATIENCE_MILLIS);
      assertThat(ends.getLast().getInputStream().read()).isEqualTo(7);
    }
    // The source's link would take the frames of its neighbours.
    var neighbour = List.of(attachment("192.0.2.51/24"));
    assertThat(get(namespace(h1.attach("c", Mode.OVERLAY, neighbour)), ADDRESS))
        .isEqualTo("vm 192.0.2.51");

    client.close();
    server.close();
    h1.networks.detach("c");
    await(
        "the end of the relay",
        () -> {
          hosts.pass(NodeNetworks.REPAIR_PERIOD);
          return !Files.exists(h1.place.directory());
        });
  }

  @Test
  void aGuestOnALanAndOnBridgeGetsNoDefaultRouteFromItsNode() throws IOException {
    lan(Lans.MACVLAN, "");
    var h1 = hosts.host();
    var joined = List.of(h1.allocate("vm.1", "lan"));
    var task =
        h1.attach(StandIn.request(Mode.BRIDGE, joined, PORT).forGuest(machine(joined).guest()));
    var guest = new StandIn(hosts, task).inside;

    var script = hosts.directory.resolve("script");
    Files.writeString(script, "#!/bin/sh\necho $1 $ip router=$router dns=$dns\n");
    hosts.closeLater(() -> Files.delete(script));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));

    assertThat(guest.run("busybox", "udhcpc", "-fnq", "-T1", "-t30", "-ieth1", "-s", script + ""))
        .contains("bound 192.0.0.2 router= dns=192.0.0.1");
    assertThat(get(namespace(task), "192.0.0.2")).isEqualTo("vm 192.0.0.1");
    assertThat(get(hosts.wire, h1.address(), 18_080)).isEqualTo("vm 192.0.0.1");
  }

  @Test
  void theNodeReportsItsInterfacesAndATaskReturnsWithItsParent() throws IOException {
    lan(Lans.BRIDGE, "", "192.0.2.0/24");
    var h1 = hosts.host();
    var changes = new AtomicInteger();
    h1.networks.onChange(changes::incrementAndGet);
    var joined = List.of(h1.allocate("web.1", "lan", ADDRESS + "/24"));
    await("the carrier", () -> interfaces(h1).equals(List.of(described("eth0").build())));
    assertThatIOException()
        .isThrownBy(() -> h1.attach("web.1", Mode.OVERLAY, joined))
        .withMessageContaining("lan: this node has no bridge br0");

    bridge(h1);
    hosts.serve(h1.attach("web.2", Mode.OVERLAY, joined), "web");
    var bridge = described("br0").setBridge(true);
    assertThat(interfaces(h1)).containsExactly(bridge.build());
    changes.set(0);
    assertThat(interfaces(h1)).containsExactly(bridge.build());
    assertThat(changes).hasValue(0);

    hosts.wire.ip(List.of("link set h1 down"));
    await("the loss", () -> interfaces(h1).equals(List.of(bridge.setNoCarrier(true).build())));
    assertThat(changes).hasValue(1);
    assertThatIOException()
        .isThrownBy(() -> h1.attach("db.1", Mode.OVERLAY, List.of(attachment("192.0.2.51/24"))))
        .withMessageContaining("br0 has no carrier");

    hosts.wire.ip(List.of("link set h1 up"));
    h1.own().ip(List.of("link delete br0"));
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(h1.networks.diagnose().getFindingsList())
        .anyMatch(each -> !each.getPassed() && each.getDetail().contains("no bridge br0"));
    bridge(h1);
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(get(hosts.wire, ADDRESS)).startsWith("web ");
  }

  @Test
  void aTaskStartsOnceItsPortInABridgeWithStpForwards() throws IOException {
    lan(Lans.BRIDGE, "", "192.0.2.0/24");
    var h1 = host(Lans.BRIDGE);
    h1.own().ip(List.of("link set br0 type bridge forward_delay 200 stp_state 1"));

    h1.task("web.1", "lan", ADDRESS + "/24");

    assertThat(switchPort(MAC)).isEqualTo("h1");
  }

  @ParameterizedTest
  @ValueSource(strings = {Lans.MACVLAN, Lans.BRIDGE})
  void aVlanCarriesTheTaggedFramesOfContainersAndGuests(String driver) throws IOException {
    try {
      hosts.wire.ip(List.of("link add link br0 name v20 up type vlan id 20"));
    } catch (IOException e) {
      abort("the kernel has no 802.1Q: " + e.getMessage());
    }
    hosts.wire.ip(List.of("address add 203.0.113.254/24 dev v20"));
    lan(driver, ".20", "203.0.113.0/24");
    var h1 = host(driver);
    var joined = List.of(h1.allocate("web.1", "lan", "203.0.113.50/24"));
    if (driver.equals(Lans.BRIDGE)) {
      assertThatIOException()
          .isThrownBy(() -> h1.attach("web.0", Mode.OVERLAY, joined))
          .withMessageContaining("does not filter VLANs");
      h1.own().ip(List.of("link set br0 type bridge vlan_filtering 1"));
      h1.own().bridge(List.of("vlan add dev eth0 vid 20"));
    }
    var web = hosts.serve(h1.attach("web.1", Mode.OVERLAY, joined), "web");
    var guest = new StandIn(hosts, h1.attach(machine(List.of(attachment())))).inside;
    guest.ip(
        List.of("address add 203.0.113.51/24 dev eth0", "address add " + ADDRESS + "/24 dev eth0"));

    assertThat(get(hosts.wire, "203.0.113.50")).isEqualTo("web 203.0.113.254");
    assertThat(get(hosts.wire, "203.0.113.51")).isEqualTo("vm 203.0.113.254");
    assertThat(get(web, "203.0.113.51")).isEqualTo("vm 203.0.113.50");
    assertThat(isCutOff(hosts.wire, ADDRESS)).isTrue();
    assertThat(interfaces(h1)).extracting(NodeInterface::getName).containsExactly(parent(driver));

    h1.networks.close();
    h1.start();
    await("the removal", () -> !Files.exists(h1.place.directory()));
    assertThat(h1.own().links()).noneMatch(name -> name.startsWith("sk"));

    // The admin's own link is used, and stays.
    if (driver.equals(Lans.MACVLAN)) {
      h1.own().ip(List.of("link add link eth0 name office up type vlan id 20"));
      h1.task("web.2", "lan", "203.0.113.52/24");
      assertThat(get(hosts.wire, "203.0.113.52")).startsWith("web.2 ");
      h1.networks.detach("web.2");
      await("the removal", () -> !Files.exists(h1.place.directory()));
      assertThat(h1.own().links()).contains("office");
    }
  }

  private void lan(String driver, String vlan, String... subnets) {
    hosts
        .network("lan", subnets)
        .setDriver(driver)
        .putOptions(Lans.PARENT_OPTION, parent(driver) + vlan);
    if (subnets.length > 0) {
      var subnet = hosts.table("lan").getNetworkBuilder().getSubnetsBuilder(0);
      subnet.setGateway(subnet.getGateway().replaceFirst("1$", "254"));
    }
  }

  private static String parent(String driver) {
    return driver.equals(Lans.BRIDGE) ? "br0" : "eth0";
  }

  /// With a bridge, the host filters bridged frames as one with Docker does.
  private Host host(String driver) throws IOException {
    var host = hosts.host();
    if (driver.equals(Lans.BRIDGE)) {
      bridge(host);
      host.own().sysctl("net.bridge.bridge-nf-call-iptables", "1");
      host.own().sysctl("net.bridge.bridge-nf-call-ip6tables", "1");
      for (var family : List.of("ip", "ip6")) {
        var chain = "chain FORWARD { type filter hook forward priority 0; policy drop; };";
        host.own().nft("add table %s filter { %s }".formatted(family, chain));
      }
    }
    awaitCarrier(host.own(), parent(driver));
    return host;
  }

  private static void bridge(Host host) throws IOException {
    host.own()
        .ip(
            List.of(
                "link add br0 up type bridge",
                "link set eth0 master br0",
                "address flush dev eth0",
                "address add %s/24 dev br0".formatted(host.address())));
  }

  private static void awaitCarrier(Namespace namespace, String name) throws IOException {
    await("the carrier", () -> link(namespace, name).contains("state UP"));
  }

  private static NetworkAttachment attachment(String... addresses) {
    return NetworkAttachment.newBuilder()
        .setNetworkId("lan")
        .addAllAddresses(List.of(addresses))
        .build();
  }

  private static AttachRequest machine(List<NetworkAttachment> joined, PortConfig... ports) {
    var card = GuestCard.newBuilder().setNetworkId("lan").setLan(true).setMac(GUEST_MAC);
    return StandIn.request(Mode.OVERLAY, joined, ports)
        .forGuest(Guest.newBuilder().addCards(card).build());
  }

  /// Gives the reason of the rejection, or nothing.
  private static CompletableFuture<String> attachLater(
      Host host, String id, List<NetworkAttachment> joined) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            host.attach(id, Mode.OVERLAY, joined);
            return "";
          } catch (NetworkRejection e) {
            return e.getMessage();
          } catch (IOException e) {
            throw new CompletionException(e);
          }
        },
        Thread::startVirtualThread);
  }

  private static Namespace namespace(TaskAddressAndPorts task) {
    return new Namespace(Objects.requireNonNull(task.namespace()));
  }

  private static String uplink(Host host) {
    return host.networks.ownNetwork("web.1").orElseThrow().ports().getFirst().getTaskAddr();
  }

  private static String link(Namespace namespace, String name) throws IOException {
    return namespace.run("ip", "link", "show", "dev", name);
  }

  private List<NodeInterface> interfaces(Host host) {
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    return host.description().getInterfacesList();
  }

  private static NodeInterface.Builder described(String name) {
    return NodeInterface.newBuilder().setName(name);
  }

  /// The port to which the LAN's switch sends the frames for a MAC address; empty if unknown.
  private String switchPort(String mac) throws IOException {
    var entries = hosts.wire.run("bridge", "fdb", "show", "br", "br0").lines();
    return entries
        .filter(it -> it.startsWith(mac))
        .map(it -> it.split(" ", -1)[2])
        .findAny()
        .orElse("");
  }

  private void serveDhcp() throws IOException {
    var command =
        "dnsmasq -d -C /dev/null --port=0 --interface=br0 --leasefile-ro --no-ping"
            + " --dhcp-range=192.0.2.0,static --dhcp-host=%s,%s".formatted(GUEST_MAC, ADDRESS);
    var server =
        new ProcessBuilder(hosts.wire.command(command.split(" ")))
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    hosts.closeLater(() -> server.destroyForcibly().onExit().join());
  }

  private static void requireHeard(
      Namespace from, String out, String address, Namespace to, String in) throws IOException {
    var group = InetAddress.ofLiteral(address);
    try (var sender = from.call(MulticastSocket::new);
        var listener = to.call(() -> new MulticastSocket(5353))) {
      if (group.isMulticastAddress()) {
        listener.joinGroup(
            new InetSocketAddress(group, 0), to.call(() -> NetworkInterface.getByName(in)));
        sender.setNetworkInterface(from.call(() -> NetworkInterface.getByName(out)));
      }
      sender.setBroadcast(true);
      sender.send(new DatagramPacket(new byte[1], 1, group, 5353));
      listener.setSoTimeout(Hosts.PATIENCE_MILLIS);
      listener.receive(new DatagramPacket(new byte[1], 1));
    }
  }
}
