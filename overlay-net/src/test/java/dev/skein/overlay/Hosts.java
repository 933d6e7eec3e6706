package dev.skein.overlay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.model.network.Networks;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkService;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.PortConfig;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channel;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/// Network namespaces as hosts on one wire, and the managers' table, written by the test.
@SuppressWarnings("NullAway.Init")
final class Hosts implements BeforeEachCallback, AfterEachCallback {

  /// The address of [#wire], a machine that is no member.
  static final String STRANGER = "192.0.2.254";

  static final int PATIENCE_MILLIS = 60_000;

  Namespace wire;
  Path directory;
  final List<NetworkPeer> otherPeers = new ArrayList<>();
  private final List<Host> hosts = new ArrayList<>();
  private final Map<String, NetworkDelta.Builder> networks = new TreeMap<>();
  private final Deque<AutoCloseable> cleanup = new ArrayDeque<>();
  private final AtomicLong clock = new AtomicLong();

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    assumeTrue("root".equals(System.getProperty("user.name")), "namespaces need root");
    directory = Files.createTempDirectory("overlay");
    // For tools/sweep. The class that does this for other fixtures is in a later module.
    var part = System.getenv().getOrDefault("SKEIN_PART", "");
    if (!part.isEmpty()) {
      Files.writeString(Path.of(part, "made"), directory.toRealPath() + "\n", CREATE, APPEND);
    }
    cleanup.push(() -> Files.delete(directory));
    var resolver = Files.writeString(directory.resolve("resolv.conf"), "nameserver " + STRANGER);
    cleanup.push(() -> Files.delete(resolver));
    wire = namespace("wire");
    wire.sysctl("net.bridge.bridge-nf-call-iptables", "0");
    wire.ip(
        List.of(
            "link add br0 up address 02:00:00:00:00:01 type bridge",
            "address add " + STRANGER + "/24 dev br0"));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    assertAll(cleanup.stream().map(each -> each::close));
  }

  <T extends AutoCloseable> T closeLater(T resource) {
    cleanup.push(resource);
    return resource;
  }

  Namespace namespace(String name) throws IOException {
    var namespace = Namespace.create(directory.resolve(name));
    cleanup.push(namespace::delete);
    namespace.ip(List.of("link set lo up"));
    // A new namespace inherits the machine's setting.
    namespace.sysctl("net.ipv4.ip_forward", "0");
    return namespace;
  }

  Host host() throws IOException {
    return host("");
  }

  /// The next host: `h1` at 192.0.2.1, and so on.
  Host host(String wireGuard) throws IOException {
    var number = hosts.size() + 1;
    var own = namespace("h" + number);
    wire.ip(
        List.of(
            "link add h%d up master br0 type veth peer name eth0 netns %s"
                .formatted(number, own.file())));
    own.ip(List.of("address add 192.0.2.%d/24 dev eth0".formatted(number), "link set eth0 up"));
    return node(own, "192.0.2." + number, wireGuard);
  }

  Host node(Namespace namespace, String address, String wireGuard) throws IOException {
    var id = directory.getFileName() + "-" + (hosts.size() + 1);
    var own = InetAddress.ofLiteral(address);
    var host =
        new Host(
            new Underlay(
                namespace,
                directory.resolve(id),
                id,
                own,
                own,
                !own.isLoopbackAddress(),
                directory.resolve("resolv.conf")),
            wireGuard);
    host.start();
    hosts.add(host);
    cleanup.push(host::leave);
    return host;
  }

  /// Adds a network; the result changes its spec.
  NetworkSpec.Builder network(String name, String... subnets) {
    var delta = NetworkDelta.newBuilder().setNetworkId(name);
    networks.put(name, delta);
    var network = delta.getNetworkBuilder().setId(name).setVni(4096 + networks.size());
    for (var subnet : subnets) {
      var gateway = Networks.bare(subnet).replaceFirst("0?$", "1");
      network.addSubnetsBuilder().setSubnet(subnet).setGateway(gateway);
    }
    return network.getSpecBuilder().setName(name);
  }

  NetworkDelta.Builder table(String network) {
    return Objects.requireNonNull(networks.get(network));
  }

  NetworkService.Builder service(String network, String name, String... virtualIps) {
    return table(network)
        .addServicesBuilder()
        .setServiceId(name)
        .addNames(name)
        .addAllVirtualIps(List.of(virtualIps));
  }

  /// Makes only these tasks of a network ready.
  void ready(String network, String... tasks) {
    table(network)
        .getEndpointsBuilderList()
        .forEach(each -> each.setReady(List.of(tasks).contains(each.getId())));
    publish();
  }

  /// Sends the table to all hosts and waits until they follow it.
  void publish() {
    var update = NetworkUpdate.newBuilder().setComplete(true).setDataPathPort(4789);
    networks.values().forEach(update::addNetworks);
    update.addAllPeers(otherPeers);
    for (var host : hosts) {
      update
          .addPeersBuilder()
          .setNodeId(host.place.nodeId())
          .setAddr(host.address())
          .setPredatesFirewallDefaults(host.predatesFirewallDefaults)
          .setWireguardKey(host.description().getWireguardKey());
    }
    for (var host : hosts) {
      if (host.isAway) {
        continue;
      }
      var applied = new CompletableFuture<Boolean>();
      host.networks.update(update.build(), () -> applied.complete(true));
      applied.orTimeout(PATIENCE_MILLIS, TimeUnit.MILLISECONDS).join();
    }
  }

  /// Moves the hosts' clock and waits for what is due then.
  void pass(Duration time) {
    // A round that is under way would read the moved clock at its end.
    publish();
    publish();
    clock.addAndGet(time.toNanos());
    publish();
    publish();
  }

  final class Host {
    final Underlay place;
    boolean predatesFirewallDefaults;
    NodeNetworks networks;

    /// Whether it gets no tables.
    boolean isAway;

    private final String wireGuard;
    private final List<String> tasks = new CopyOnWriteArrayList<>();

    private Host(Underlay place, String wireGuard) {
      this.place = place;
      this.wireGuard = wireGuard;
    }

    /// Starts as a daemon does that finds these tasks running.
    void start(String... running) throws IOException {
      open(running);
      networks.start();
    }

    /// Like [#start], but serves and repairs nothing yet.
    void open(String... running) throws IOException {
      var ports =
          new HostTaskNetwork(InetAddress.getLoopbackAddress(), false, new Random(), _ -> false);
      networks = new NodeNetworks(place, wireGuard, ports, clock::get);
      List.of(running).forEach(task -> networks.adopt(task, List.of()));
    }

    String address() {
      return place.address().getHostAddress();
    }

    Namespace own() {
      return place.host();
    }

    Namespace bridges() {
      return new Namespace(place.directory().resolve("switch"));
    }

    NodeDescription description() {
      var description = NodeDescription.newBuilder();
      networks.describe(description);
      return description.build();
    }

    /// Enters a ready task `SERVICE.N` into the table.
    NetworkAttachment allocate(String id, String network, String... addresses) {
      table(network)
          .addEndpointsBuilder()
          .setId(id)
          .addNames(id)
          .setServiceId(id.replaceAll("\\..*", ""))
          .setNodeId(place.nodeId())
          .setNodeAddr(address())
          .addAllAddresses(Arrays.stream(addresses).map(Networks::bare).toList())
          .setReady(true);
      publish();
      return NetworkAttachment.newBuilder()
          .setNetworkId(network)
          .addAllAddresses(List.of(addresses))
          .build();
    }

    /// A task in one overlay network that [serves][#serve].
    Namespace task(String id, String network, String... addresses) throws IOException {
      return serve(attach(id, Mode.OVERLAY, List.of(allocate(id, network, addresses))), id);
    }

    TaskAddressAndPorts attach(
        String id, Mode mode, List<NetworkAttachment> joined, PortConfig... ports)
        throws IOException {
      return attach(new AttachRequest(id, mode, joined, List.of(ports), false, List.of()));
    }

    TaskAddressAndPorts attach(AttachRequest request) throws IOException {
      tasks.add(request.id());
      return networks.attach(request);
    }

    void leave() {
      tasks.forEach(networks::detach);
      networks.close();
    }
  }

  Namespace serve(TaskAddressAndPorts attachment, String name) throws IOException {
    return serve(new Namespace(Objects.requireNonNull(attachment.namespace())), name);
  }

  /// Answers `NAME CLIENT_ADDRESS` on TCP port 80 and `NAME` on UDP port 80.
  Namespace serve(Namespace namespace, String name) throws IOException {
    var tcp =
        closeLater(
            namespace.call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(80))));
    var udp =
        closeLater(namespace.call(() -> DatagramChannel.open().bind(new InetSocketAddress(80))));
    repeat(udp, () -> udp.send(UTF_8.encode(name), udp.receive(ByteBuffer.allocate(1))));
    repeat(
        tcp,
        () -> {
          try (var client = tcp.accept()) {
            return client.write(
                UTF_8.encode(name + " " + client.socket().getInetAddress().getHostAddress()));
          }
        });
    return namespace;
  }

  static void repeat(Channel channel, Namespace.Action<?> step) {
    Thread.startVirtualThread(() -> {
      while (channel.isOpen()) {
        try {
          step.run();
        } catch (IOException e) {
          // The client notices.
        }
      }
    });
  }

  static String get(Namespace from, String address) throws IOException {
    return get(from, address, 80);
  }

  static String get(Namespace from, String address, int port) throws IOException {
    try (var socket = from.call(() -> SocketChannel.open().socket())) {
      socket.connect(new InetSocketAddress(address, port), PATIENCE_MILLIS);
      socket.setSoTimeout(PATIENCE_MILLIS);
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  /// Whether port 80 gives no connection at once, as an open way does.
  static boolean isCutOff(Namespace from, String address) throws IOException {
    var socket = from.call(() -> SocketChannel.open().socket());
    try (socket) {
      socket.connect(new InetSocketAddress(address, 80), 200);
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  /// A UDP flow, for [#ask].
  DatagramChannel flow(Namespace from, String address, int port) throws IOException {
    return closeLater(
        from.call(() -> DatagramChannel.open().connect(new InetSocketAddress(address, port))));
  }

  static String ask(DatagramChannel flow) throws IOException {
    flow.write(ByteBuffer.allocate(1));
    var answer = new DatagramPacket(new byte[64], 64);
    flow.socket().setSoTimeout(PATIENCE_MILLIS);
    flow.socket().receive(answer);
    return new String(answer.getData(), 0, answer.getLength(), UTF_8);
  }

  static List<String> dig(Namespace from, String question) throws IOException {
    return from.run(("dig @127.0.0.11 +short +time=20 " + question).split(" ")).lines().toList();
  }

  static void await(String what, Namespace.Action<Boolean> condition) throws IOException {
    Wait.upTo(Duration.ofMillis(PATIENCE_MILLIS))
        .every(Duration.ofMillis(20))
        .require(what, AssertionError::new, condition::run);
  }
}
