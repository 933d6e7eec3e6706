package dev.skein.worker;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcessId;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.kernel.KernelMesh;
import dev.skein.ingress.process.ProxyCommand;
import dev.skein.ingress.process.ProxyDirectory;
import dev.skein.ingress.proxy.ProxyMesh;
import dev.skein.model.network.Networks;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.tunnel.Tunnel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/// Chooses a node's routing mesh, and tells the kernel's mesh the other nodes and the MTU.
final class NodeMesh {
  private final KernelMesh mesh;
  private volatile NetworkTable latest = NetworkTable.EMPTY;

  private NodeMesh(KernelMesh mesh) {
    this.mesh = mesh;
  }

  static IngressMesh open(WorkerConfig worker, NodeNetworks networks, Executor blocking) {
    var config =
        MeshConfig.defaults(worker.address())
            .withEveryAddress(worker.everyAddress())
            .withDescriptorsMax(worker.meshDescriptorsMax());
    var proxy =
        new ProxyMesh(
            config,
            worker.nanoTime(),
            ProxyCommand.of(proxyDirectory(worker.directory()), worker.address()));
    if (!KernelMesh.suits(config)) {
      return proxy;
    }
    var node = new NodeMesh(new KernelMesh(proxy, config, Namespace.HOST, worker.nanoTime()));
    networks.meshMarks(node.mesh::markOf);
    networks.onTable(table -> {
      // A node is among the peers only if it may and can change its kernel's network.
      if (table.peers().containsKey(worker.nodeId())
          && !(table.peers().equals(node.latest.peers())
              && table.ingress().equals(node.latest.ingress()))) {
        node.latest = table;
        blocking.execute(node::tellMembers);
      }
    });
    return node.mesh;
  }

  /// Tells the tunnel where a table's replicas are.
  static void carry(EndpointTable table, InetAddress self, Tunnel tunnel) {
    var replicas = new ArrayList<Endpoint>();
    table.ports().forEach(port -> replicas.addAll(port.endpoints()));
    for (var service : table.http()) {
      Stream.concat(service.getEndpointsList().stream(), service.getLostEndpointsList().stream())
          .flatMap(endpoint -> endpoint.getPortsList().stream())
          .map(port -> port.toBuilder().clearPublishedPort().clearTaskAddr().build())
          .distinct()
          .forEach(port -> replicas.addAll(Endpoint.behind(service, port)));
    }
    var addresses = new HashSet<InetSocketAddress>();
    var inside = new HashSet<Integer>();
    for (var replica : replicas) {
      addresses.add(replica.address());
      if (replica.inside() != null && replica.isOn(self)) {
        inside.add(replica.inside().getPort());
      }
    }
    tunnel.carry(addresses, inside);
  }

  /// @param directory the worker's
  static ProxyDirectory proxyDirectory(Path directory) {
    return new ProxyDirectory(directory.resolve("proxy"), directory.resolve(WorkerNode.JOURNAL));
  }

  /// The numbers of the proxies that run; none if the directory can't be read.
  static List<Long> proxies(ProxyDirectory directory) {
    try {
      return directory.processes().stream().map(ProcessId::pid).toList();
    } catch (IOException e) {
      return List.of();
    }
  }

  private synchronized void tellMembers() {
    var table = latest;
    var members = new HashMap<InetAddress, InetAddress>();
    for (var peer : table.peers().values()) {
      var address = NumericAddress.parse(peer.getAdvertiseAddr());
      var dataAddress = NumericAddress.parse(peer.getAddr());
      if (address.isPresent() && dataAddress.isPresent()) {
        members.put(address.get(), dataAddress.get());
      }
    }
    mesh.members(members, table.port(), Networks.mtu(table.ingress().getSpec()));
  }
}
