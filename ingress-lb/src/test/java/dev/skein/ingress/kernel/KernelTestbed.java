package dev.skein.ingress.kernel;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.host.net.Namespace;
import dev.skein.ingress.Await;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.TestClient;
import dev.skein.ingress.proxy.ProxyMesh;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Two nodes and a client's machine on one switch, each a network namespace. Tasks are attached as
/// the worker attaches them. Both nodes filter by reverse path, and forward only what a rule
/// allows.
final class KernelTestbed implements AutoCloseable {
  static final int PORT = 8080;
  static final String CLIENT = "10.9.0.100";
  private static final int TARGET = 80;

  final Namespace outside;
  final Node first;
  final Node second;
  private final Path directory;
  private final boolean kernel;
  private final List<Closeable> opened = new CopyOnWriteArrayList<>();
  private int tasks;

  KernelTestbed(Path directory, boolean kernel) throws IOException {
    this.directory = directory;
    this.kernel = kernel;
    // Starts the JDK's shared timer thread outside the namespaces.
    new CompletableFuture<>().completeOnTimeout("", 1, TimeUnit.NANOSECONDS).join();
    outside = namespace("outside");
    outside.ip(
        List.of(
            "link add switch address 02:00:00:00:00:01 up type bridge",
            "address add " + CLIENT + "/24 dev switch"));
    first = new Node(1);
    second = new Node(2);
  }

  final class Node {
    final InetAddress address;
    final Namespace host;
    final Set<String> drained = ConcurrentHashMap.newKeySet();
    IngressMesh mesh;

    Node(int number) throws IOException {
      address = InetAddress.ofLiteral("10.9.0." + number);
      host = namespace("node" + number);
      outside.ip(
          List.of(
              "link add n%d up master switch type veth peer name eth0 netns %s"
                  .formatted(number, host.file())));
      host.ip(
          List.of(
              "link set lo up",
              "link set eth0 up",
              "address add 10.9.0.%d/24 dev eth0".formatted(number),
              "address add 10.9.0.1%d/24 dev eth0".formatted(number)));
      // The kernel's mesh must turn forwarding on by itself.
      host.sysctl(
          Map.of("net.ipv4.ip_forward", kernel ? "0" : "1", "net.ipv4.conf.all.rp_filter", "1"));
      host.nft(
          """
          table ip other {
            chain tasks { }
            chain pre { type nat hook prerouting priority -90; jump tasks; }
            chain leaving { type nat hook output priority -90; jump tasks; }
            chain forward { type filter hook forward priority 0; policy drop; iifname "skt*" accept; oifname "skt*" accept; }
          }
          """);
      mesh = start();
    }

    IngressMesh start() throws IOException {
      var config =
          MeshConfig.defaults(address)
              .withEveryAddress(true)
              .withTcp(
                  new MeshConfig.Tcp(
                      Duration.ofSeconds(10),
                      Duration.ofSeconds(60),
                      1_000,
                      100,
                      Duration.ofSeconds(10)));
      var proxy = new ProxyMesh(config, System::nanoTime);
      // The event loops start with the first port, and stay in the namespace.
      host.call(() -> proxy.apply(table(PortOptions.getDefaultInstance())));
      IngressMesh made = proxy;
      if (kernel) {
        var front = new KernelMesh(proxy, config, host, System::nanoTime);
        front.members(
            Stream.of("10.9.0.1", "10.9.0.2")
                .map(InetAddress::ofLiteral)
                .collect(Collectors.toMap(each -> each, each -> each)),
            4789,
            0);
        made = front;
      }
      made.onDrained(drained::add);
      opened.add(made::close);
      return made;
    }

    /// A task that tells its name and the client's address, and then echoes on TCP.
    Endpoint task(String name) throws IOException {
      int number = ++tasks;
      var inside = "169.254.64." + (number + 1);
      var space = namespace(name);
      host.ip(
          List.of(
              "link add skt%d up type veth peer name eth0 netns %s".formatted(number, space.file()),
              "address add 169.254.64.1 peer %s dev skt%d".formatted(inside, number)));
      space.ip(
          List.of(
              "link set eth0 up",
              "address add %s peer 169.254.64.1 dev eth0".formatted(inside),
              "route add default via 169.254.64.1"));
      host.nft(
          "add rule ip other tasks ip daddr %s meta l4proto { tcp, udp, sctp } th dport %d dnat to %s:%d"
              .formatted(address.getHostAddress(), 20_000 + number, inside, TARGET));
      var tcp = space.call(() -> new ServerSocket(TARGET));
      var udp = space.call(() -> new DatagramSocket(TARGET));
      opened.addAll(List.of(tcp, udp));
      var _ =
          background(() -> {
            while (true) {
              greet(name, tcp.accept());
            }
          });
      var _ =
          background(() -> {
            while (true) {
              var packet = new DatagramPacket(new byte[1], 1);
              udp.receive(packet);
              packet.setData(
                  (name + " " + packet.getAddress().getHostAddress()).getBytes(US_ASCII));
              udp.send(packet);
            }
          });
      return new Endpoint(
          name,
          address.getHostAddress(),
          20_000 + number,
          Endpoint.State.READY,
          new InetSocketAddress(inside, TARGET));
    }

    String run(String... command) {
      try {
        return host.run(command);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    MeshStats.Port stats() {
      return mesh.stats().ports().stream()
          .filter(port -> port.key().protocol() == Protocol.PROTOCOL_TCP)
          .findAny()
          .orElseThrow();
    }

    TestClient connect() throws IOException {
      return outside.call(() -> new TestClient(address, PORT));
    }

    /// The greeting that a new connection from outside gets.
    String ask() throws IOException {
      return askFrom(outside, CLIENT);
    }

    String askFrom(Namespace space, String source) throws IOException {
      try (var socket =
          space.call(() -> new Socket(address, PORT, InetAddress.ofLiteral(source), 0))) {
        socket.setSoTimeout(60_000);
        socket.shutdownOutput();
        return new String(socket.getInputStream().readAllBytes(), US_ASCII).strip();
      }
    }
  }

  private void greet(String name, Socket socket) {
    opened.add(socket);
    var _ =
        background(() -> {
          try (socket) {
            socket
                .getOutputStream()
                .write(
                    (name + " " + socket.getInetAddress().getHostAddress() + "\n")
                        .getBytes(US_ASCII));
            return socket.getInputStream().transferTo(socket.getOutputStream());
          } finally {
            opened.remove(socket);
          }
        });
  }

  static <T> Future<T> background(Callable<T> work) {
    var task = new FutureTask<>(work);
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  static EndpointTable table(PortOptions options, Endpoint... endpoints) {
    return new EndpointTable(
        Stream.of(Protocol.PROTOCOL_TCP, Protocol.PROTOCOL_UDP)
            .map(protocol ->
                new PublishedPort("web", PORT, protocol, List.of(endpoints)).withOptions(options))
            .toList());
  }

  void apply(Endpoint... endpoints) {
    apply(PortOptions.newBuilder(), endpoints);
  }

  void apply(PortOptions.Builder options, Endpoint... endpoints) {
    first.mesh.apply(table(options.build(), endpoints));
    second.mesh.apply(table(options.build(), endpoints));
  }

  /// Applies the endpoints, and waits until the kernels serve them if they are to.
  void publish(Endpoint... endpoints) {
    apply(endpoints);
    awaitKernels();
  }

  void awaitKernels() {
    for (var node : List.of(first, second)) {
      Await.until(
          "the kernel has the port",
          () -> !kernel || node.run("nft", "list ruleset").contains("numgen"));
    }
  }

  /// Makes the namespace of a node or task, or finds it.
  Namespace namespace(String name) throws IOException {
    var made = Namespace.create(directory.resolve(name));
    opened.add(made::delete);
    return made;
  }

  @Override
  public void close() throws IOException {
    for (var each : List.copyOf(opened).reversed()) {
      each.close();
    }
  }
}
