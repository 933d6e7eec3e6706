package dev.skein.overlay.wiring;

import dev.skein.model.network.Networks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/// Finds out why a node's networks don't work. It tests the real way: from a task here it sends a
/// small and a full datagram to a closed port of a task on each other node, whose kernel answers.
public final class NetworkDoctor {

  /// Above the ephemeral ports, so very likely closed.
  static final int CLOSED_PORT = 61_054;

  private static final int HEADER_BYTES = 20 + 8;
  private static final int TRIES = 3;
  private static final int PATIENCE_MILLIS = 1000;
  private static final int PROBES_MAX = 64;

  private final Underlay node;
  private final NetworkTable table;
  private final int tunnelPort;

  /// A doctor for the networks in a table.
  ///
  /// @param tunnelPort the UDP port that carries all traffic between nodes; 0 without a tunnel
  public NetworkDoctor(Underlay node, NetworkTable table, int tunnelPort) {
    this.node = node;
    this.table = table;
    this.tunnelPort = tunnelPort;
  }

  /// Runs all checks. A node that does not answer costs three seconds.
  public Diagnosis examine(KernelSupport support, NodeNetworkFabric fabric) {
    var diagnosis = Diagnosis.newBuilder();
    diagnosis.addFindings(
        finding(
            "this node",
            support.overlay().map(why -> why + "; correct that and restart the daemon"),
            "has overlay networks "
                + support
                    .encryption()
                    .map(why -> "without encryption: " + why)
                    .orElse("with encryption")));
    fabric
        .problems()
        .forEach((part, why) -> diagnosis.addFindings(finding(part, Optional.of(why), "")));
    var probes = new TreeMap<String, Supplier<Finding>>();
    for (var sandbox : fabric.sandboxes().values()) {
      for (var link : LanLinks.of(sandbox.record())) {
        for (var gateway : LanLinks.gateways(link).stream().limit(1).toList()) {
          var check = link.getNetwork().getSpec().getName() + " to its gateway " + gateway;
          probes.putIfAbsent(check, () -> probe(check, sandbox, link, gateway));
        }
      }
      for (var overlay : sandbox.connected(table)) {
        for (var endpoint : overlay.endpoints()) {
          if (endpoint.getReady() && !endpoint.getNodeId().equals(node.nodeId())) {
            var check = overlay.network().getSpec().getName() + " to " + describe(endpoint);
            probes.putIfAbsent(check, () -> probe(check, sandbox, overlay.network(), endpoint));
          }
        }
      }
    }
    try (var threads = Executors.newFixedThreadPool(PROBES_MAX, Thread.ofVirtual().factory())) {
      var running =
          probes.values().stream()
              .map(probe -> CompletableFuture.supplyAsync(probe, threads))
              .toList();
      running.forEach(probe -> diagnosis.addFindings(probe.join()));
    }
    return diagnosis.build();
  }

  private String describe(NetworkEndpoint endpoint) {
    var peer = table.peers().get(endpoint.getNodeId());
    return "%s (%s)"
        .formatted(
            peer == null ? endpoint.getNodeId() : peer.getHostname(), endpoint.getNodeAddr());
  }

  private Finding probe(String check, NetworkSandbox from, Network network, NetworkEndpoint to) {
    try {
      var mtu = node.mtu(network);
      return finding(
          check, fault(from, network, to, mtu), "packets of up to " + mtu + " bytes arrive");
    } catch (IOException | IllegalArgumentException e) {
      return finding(check, Optional.of("can't be tested: " + e.getMessage()), "");
    }
  }

  /// Asks for a LAN's gateway by ARP, from a container's link.
  private static Finding probe(String check, NetworkSandbox from, Link link, String gateway) {
    try {
      var advice =
          "no answer on %s: check the gateway's address, and that the switch or hypervisor passes this VLAN and further MAC addresses"
              .formatted(link.getParent());
      return new LanClaim(from, link)
          .holder(link.getMacAddress(), gateway)
          .map(mac -> finding(check, Optional.empty(), mac + " answers"))
          .orElse(finding(check, Optional.of(advice), ""));
    } catch (IOException e) {
      return finding(check, Optional.of("can't be tested: " + e.getMessage()), "");
    }
  }

  private Optional<String> fault(NetworkSandbox from, Network network, NetworkEndpoint to, int mtu)
      throws IOException {
    if (!IpArguments.family(IpArguments.address(to.getNodeAddr()))
        .equals(IpArguments.family(node.dataAddress()))) {
      return Optional.of("the two nodes have different IP versions: set --data-path-addr");
    }
    for (var id : List.of(node.nodeId(), to.getNodeId())) {
      var peer = table.peers().get(id);
      if (Networks.isEncrypted(network.getSpec())
          && peer != null
          && peer.getWireguardKey().isEmpty()) {
        return Optional.of(
            "the managers give out no WireGuard key for %s: remove any other node with the address %s"
                .formatted(peer.getHostname(), peer.getAddr()));
      }
    }
    var target = new InetSocketAddress(IpArguments.address(to.getAddresses(0)), CLOSED_PORT);
    if (!answers(from, target, 1)) {
      var own =
          Networks.isEncrypted(network.getSpec())
              ? WireGuard.port(table, node.dataAddress())
              : table.port();
      return Optional.of(
          "no answer: open UDP port %d between %s and %s in both directions, in every firewall"
              .formatted(
                  tunnelPort == 0 ? own : tunnelPort,
                  node.dataAddress().getHostAddress(),
                  to.getNodeAddr()));
    }
    return answers(from, target, mtu - HEADER_BYTES)
        ? Optional.empty()
        : Optional.of(
            "small packets arrive, those of %d bytes don't: create networks with --opt %s=MTU, the MTU between the nodes"
                .formatted(mtu, Networks.MTU_OPTION));
  }

  private static boolean answers(NetworkSandbox from, InetSocketAddress target, int bytes)
      throws IOException {
    for (var i = 0; i < TRIES; i++) {
      try (DatagramChannel channel = from.namespace().call(DatagramChannel::open)) {
        channel.connect(target).write(ByteBuffer.allocate(bytes));
        channel.socket().setSoTimeout(PATIENCE_MILLIS);
        channel.socket().receive(new DatagramPacket(new byte[1], 1));
        return true;
      } catch (PortUnreachableException e) {
        return true;
      } catch (SocketTimeoutException e) {
        // One lost datagram proves nothing.
      } catch (SocketException e) {
        // A narrower path, such as the tunnel, tells its MTU. The next datagram goes in fragments.
        if (i == TRIES - 1) {
          throw e;
        }
      }
    }
    return false;
  }

  private static Finding finding(String check, Optional<String> fault, String otherwise) {
    return Finding.newBuilder()
        .setCheck(check)
        .setPassed(fault.isEmpty())
        .setDetail(fault.orElse(otherwise))
        .build();
  }
}
