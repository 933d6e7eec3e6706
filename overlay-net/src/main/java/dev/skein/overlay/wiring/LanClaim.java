package dev.skein.overlay.wiring;

import dev.skein.common.time.Wait;
import dev.skein.host.net.ArpSocket;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.host.process.ProcFs;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Guest.Stage;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/// Makes sure that a task's addresses are free on a LAN, and announces them, after RFC 5227. It
/// blocks, and needs no lock.
record LanClaim(NetworkSandbox task, Link link) {
  /// How long a host has to answer a probe.
  private static final int ROUND_MILLIS = 250;

  private static final int PROBES = 2;

  /// A predecessor has this long to let go of the addresses.
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  /// A port of a bridge with STP listens and learns, each for at most 30 seconds.
  private static final Duration PORT_PATIENCE = Duration.ofSeconds(65);

  /// Waits until the task may use a link of [LanLinks#make]. That link probes with a MAC address of
  /// its own, since a predecessor with the task's would not hear it.
  ///
  /// @param tasks a live view of the node's tasks
  void await(Underlay node, LanParents parents, Collection<NetworkSandbox> tasks)
      throws IOException {
    if (Lans.isBridge(link.getNetwork().getSpec())) {
      await(PORT_PATIENCE, () -> blockedPort(parents));
    }
    await(PATIENCE, () -> twin(tasks));
    if (link.getAddressesCount() > 0) {
      var address = Networks.bare(link.getAddresses(0));
      // A macvlan link does not hear its own node.
      if (node.host().call(() -> NetworkInterface.getByInetAddress(IpArguments.address(address)))
          != null) {
        throw new IOException("this node has the address " + address + " itself");
      }
      var probing = task.lans().ownMac("06", link);
      await(PATIENCE, () -> holder(probing, address).map(mac -> conflict(mac, address)));
    }
  }

  private String conflict(String mac, String address) {
    return mac.equals(link.getMacAddress())
        ? "an earlier task (%s) still has the address %s on the LAN".formatted(mac, address)
        : "the machine %s on the LAN has the address %s already: choose another, or exclude it with --aux-address"
            .formatted(mac, address);
  }

  private Optional<String> blockedPort(LanParents parents) throws IOException {
    var port =
        parents.find(task.lans().port(link)).orElseThrow(() -> new IOException("its link is gone"));
    return Optional.of(port.text("linkinfo", "info_slave_data", "state"))
        .filter(state -> !state.equals("forwarding"))
        .map(state -> "its port in the bridge %s stays %s".formatted(link.getParent(), state));
  }

  private Optional<String> twin(Collection<NetworkSandbox> tasks) {
    return tasks.stream()
        .filter(other -> LanLinks.of(other.record()).stream().anyMatch(this::isTwin))
        .findAny()
        .map(other ->
            "task %s has the MAC address %s: give one of them another with the network's mac-address="
                .formatted(other.id(), link.getMacAddress()));
  }

  private boolean isTwin(Link other) {
    return other.getParent().equals(link.getParent())
        && other.getMacAddress().equals(link.getMacAddress());
  }

  private static void await(Duration patience, Namespace.Action<Optional<String>> obstacle)
      throws IOException {
    var found = new AtomicReference<Optional<String>>();
    Wait.Condition<IOException> isFree =
        () -> {
          found.set(obstacle.run());
          return found.get().isEmpty();
        };
    if (!Wait.upTo(patience).every(Duration.ofMillis(ROUND_MILLIS)).until(isFree)) {
      throw new IOException(found.get().orElseThrow());
    }
  }

  /// The MAC address of the host that answers for an IPv4 address.
  ///
  /// @param from the link's present MAC address
  Optional<String> holder(String from, String address) throws IOException {
    try (var socket = socket()) {
      for (var i = 0; i < PROBES; i++) {
        socket.send(new ArpSocket.Packet(mac(from), 0, 0, number(address)));
        var end = ProcFs.uptimeMillis() + ROUND_MILLIS;
        for (long left = ROUND_MILLIS; left > 0; left = end - ProcFs.uptimeMillis()) {
          var heard = socket.receive((int) left).filter(it -> it.senderIp() == number(address));
          if (heard.isPresent()) {
            return Optional.of(ArpSocket.text(heard.get().senderMac()));
          }
        }
      }
    }
    return Optional.empty();
  }

  /// Lets the frames of a task pass, unless it is still arriving, and tells the LAN's switches and
  /// hosts where the task is.
  void announce() throws IOException {
    if (task.stage() == Stage.STAGE_ARRIVING) {
      return;
    }
    try (var netlink = new Netlink(task.namespace());
        var socket = socket()) {
      for (var name : LanLinks.raised(task.record(), link)) {
        netlink.raise(name);
      }
      var mac = mac(link.getMacAddress());
      for (var i = 0; i < PROBES; i++) {
        if (link.getAddressesCount() == 0) {
          socket.announce(mac);
        } else {
          var own = number(link.getAddresses(0));
          socket.send(new ArpSocket.Packet(mac, own, 0, own));
        }
      }
    }
  }

  private ArpSocket socket() throws IOException {
    try (var netlink = new Netlink(task.namespace())) {
      return new ArpSocket(task.namespace(), netlink.index(link.getName()));
    }
  }

  private static long mac(String text) {
    return HexFormat.fromHexDigitsToLong(text.replace(":", ""));
  }

  private static int number(String address) {
    return ByteBuffer.wrap(IpArguments.address(address).getAddress()).getInt();
  }
}
