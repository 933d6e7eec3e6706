package dev.skein.bench.overlay;

import dev.skein.bench.Figures;
import dev.skein.bench.mesh.BulkSource;
import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkUpdate;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/// Bulk over VXLAN and through a virtual IP, against the plain veth between two hosts, in turns;
/// then the time to attach a task, and for a change of readiness to reach all tasks. Each host is a
/// network namespace. Needs root.
///
/// Arguments: rounds (7), seconds (2), tasks to attach (100, at most 1000).
@RealTime
public final class OverlayBench implements Closeable {
  private static final String NETWORK = "bench";
  private static final String VIRTUAL_IP = "10.1.255.1";
  private static final int PORT = 81;
  private static final int CHANGES = 40;

  private final Path directory = Files.createTempDirectory("overlay-bench");
  private final List<Closeable> opened = new ArrayList<>();

  private OverlayBench() throws IOException {}

  /// Runs the benchmark.
  public static void main(String[] args) throws IOException {
    Figures.printHost();
    try (var bench = new OverlayBench()) {
      bench.run(argument(args, 0, 7), argument(args, 1, 2), argument(args, 2, 100));
    }
  }

  private static int argument(String[] args, int index, int otherwise) {
    return args.length > index ? Integer.parseInt(args[index]) : otherwise;
  }

  private void run(int rounds, int seconds, int tasks) throws IOException {
    var near = host(1);
    var far = host(2);
    near.ip(List.of("link add eth0 type veth peer name eth0 netns " + far.file()));
    var node = node(near, 1);
    var client = attach(node, 1);
    opened.add(new BulkSource(attach(node(far, 2), 2), PORT));
    opened.add(new BulkSource(far, PORT));
    var direct = new ArrayList<Double>();
    var vxlan = new ArrayList<Double>();
    var virtual = new ArrayList<Double>();
    for (var round = 0; round < rounds; round++) {
      direct.add(bulk(near, hostAddress(2), seconds));
      vxlan.add(bulk(client, taskAddress(2), seconds) / direct.getLast());
      virtual.add(bulk(client, VIRTUAL_IP, seconds) / direct.getLast());
    }
    Figures.print("bulk, direct", "%.0f MB/s".formatted(Figures.median(direct)));
    Figures.print("bulk, VXLAN", "%.2f x direct".formatted(Figures.median(vxlan)));
    Figures.print(
        "bulk, virtual IP over VXLAN", "%.2f x direct".formatted(Figures.median(virtual)));
    var millis = new ArrayList<Double>();
    for (var task = 3; task < 3 + tasks; task++) {
      var start = System.nanoTime();
      attach(node, task);
      millis.add((System.nanoTime() - start) / 1e6);
    }
    Figures.printTimes("attach: namespace, two links, rules, DNS", millis);
    millis.clear();
    for (var change = 0; change < CHANGES; change++) {
      var table = table().toBuilder();
      table.getNetworksBuilder(0).getEndpointsBuilder(1).setReady(change % 2 == 1);
      var start = System.nanoTime();
      apply(node, table.build());
      millis.add((System.nanoTime() - start) / 1e6);
    }
    Figures.printTimes("a change of readiness reaches %d tasks".formatted(tasks), millis);
  }

  private static double bulk(Namespace from, String address, int seconds) throws IOException {
    return BulkSource.megabytesPerSecond(from, new InetSocketAddress(address, PORT), seconds);
  }

  private Namespace host(int number) throws IOException {
    var host = Namespace.create(directory.resolve("host" + number));
    opened.add(host::delete);
    return host;
  }

  private NodeNetworks node(Namespace host, int number) throws IOException {
    host.ip(
        List.of("address add %s/24 dev eth0".formatted(hostAddress(number)), "link set eth0 up"));
    var id = "node" + number;
    var address = InetAddress.ofLiteral(hostAddress(number));
    var node =
        new NodeNetworks(
            new Underlay(
                host, directory.resolve(id), id, address, address, true, Path.of("/dev/null")),
            "",
            new HostTaskNetwork(address, true, new Random(number), _ -> false),
            System::nanoTime);
    opened.add(node::close);
    node.start();
    return apply(node, table());
  }

  private static NodeNetworks apply(NodeNetworks node, NetworkUpdate table) {
    var applied = new CompletableFuture<NodeNetworks>();
    node.update(table, () -> applied.complete(node));
    return applied.join();
  }

  /// Task 1 on node 1 is the client; task 2 on node 2 serves.
  private static NetworkUpdate table() {
    var table = NetworkUpdate.newBuilder().setComplete(true).setDataPathPort(4789);
    var network = table.addNetworksBuilder().setNetworkId(NETWORK);
    network.getNetworkBuilder().setId(NETWORK).setVni(4097);
    network.addServicesBuilder().setServiceId("service2").addVirtualIps(VIRTUAL_IP);
    for (var number = 1; number <= 2; number++) {
      table.addPeersBuilder().setNodeId("node" + number).setAddr(hostAddress(number));
      network
          .addEndpointsBuilder()
          .setId("task" + number)
          .setServiceId("service" + number)
          .setNodeId("node" + number)
          .setNodeAddr(hostAddress(number))
          .addAddresses(taskAddress(number))
          .setReady(true);
    }
    return table.build();
  }

  private Namespace attach(NodeNetworks node, int number) throws IOException {
    var id = "task" + number;
    var address =
        NetworkAttachment.newBuilder()
            .setNetworkId(NETWORK)
            .addAddresses(taskAddress(number) + "/16");
    var request =
        new AttachRequest(
            id, AttachRequest.Mode.OVERLAY, List.of(address.build()), List.of(), false, List.of());
    opened.add(() -> node.detach(id));
    return new Namespace(Objects.requireNonNull(node.attach(request).namespace()));
  }

  private static String hostAddress(int number) {
    return "192.0.2." + number;
  }

  private static String taskAddress(int number) {
    return "10.1.%d.%d".formatted(number / 256, number % 256);
  }

  @Override
  public void close() throws IOException {
    for (var each : opened.reversed()) {
      each.close();
    }
    Files.delete(directory);
  }
}
