package dev.skein.overlay.wiring;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Netlink;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The routed links between tasks and their node, which carry published ports and outbound traffic.
/// An uplink's number gives both its name and the task's address. The kernel takes a name only
/// once, so nodes that share a namespace never use the same address.
public final class Uplinks {

  public static final String PREFIX = "skt";

  /// Link-local, so it collides with no routed network, and away from the clouds' services.
  public static final String RANGE = "169.254.64.0/18";

  /// The link group of tasks on the network `bridge`, which reach each other.
  static final int BRIDGED = 0x534b01;

  /// The link group of tasks that may answer, but open no connection.
  static final int INTERNAL = 0x534b02;

  private static final int OUTBOUND = 0x534b00;

  /// The address at which every task reaches its node.
  public static final String GATEWAY = address(1);

  private static final int FIRST = 2;
  private static final int COUNT = (1 << 14) - FIRST;

  private final Underlay node;
  private final NetworkChanges changes;
  private @Nullable Set<String> routed;

  /// 0 when unknown. Finding it lists all links of the host.
  private int mtu;

  Uplinks(Underlay node) {
    this.node = node;
    changes = new NetworkChanges(node.host(), NetworkChanges.ROUTES);
  }

  static String address(int number) {
    return "169.254.%d.%d".formatted(64 + number / 256, number % 256);
  }

  /// The uplink's name in the task's namespace.
  static String innerName(SandboxRecord record) {
    return record.getBridged() ? "eth0" : "gw0";
  }

  /// Whether a container may have this further address, which its node then routes to it: an IPv4
  /// link-local address outside [#RANGE] and the ranges of the clouds' services.
  public static boolean isLinkLocal(String text) {
    return NumericAddress.parse(text)
        .filter(Cidr.parse("169.254.0.0/16")::contains)
        .filter(
            address ->
                Stream.of(RANGE, "169.254.0.0/24", "169.254.168.0/22")
                    .map(Cidr::parse)
                    .noneMatch(range -> range.contains(address)))
        .isPresent();
  }

  /// Whether the task may open connections beyond its networks.
  static boolean leadsOut(SandboxRecord record) {
    return record.getBridged()
        || record.getLinksList().stream()
            .filter(link -> !(record.hasGuest() && LanLinks.isLan(link)))
            .anyMatch(link -> !link.getNetwork().getSpec().getInternal());
  }

  /// A number that no link of the machine has. It follows from the task's id, so that a task rarely
  /// inherits the tracked flows of an earlier one.
  ///
  /// @param taken this node's numbers, whose links may be missing just now
  int freeNumber(String taskId, Collection<Integer> taken) throws IOException {
    var start = Integer.parseInt(IpArguments.digest(taskId), 0, 7, 16);
    try (var host = new Netlink(node.host())) {
      for (var i = 0; i < COUNT; i++) {
        var number = FIRST + (start + i) % COUNT;
        if (!taken.contains(number) && !host.has(PREFIX + number)) {
          return number;
        }
      }
    }
    throw new IOException("all addresses of " + RANGE + " are in use");
  }

  /// Makes the next uplink look at the node's MTU.
  void forget() {
    mtu = 0;
  }

  /// Whether any node in this namespace has an uplink.
  boolean anyPresent() throws IOException {
    return node.host().links().stream().anyMatch(name -> name.startsWith(PREFIX));
  }

  /// The task addresses that have their route. The kernel drops it when the link goes down or loses
  /// its address, and [#plug] adds it last, so it stands for the whole uplink.
  Set<String> routed() throws IOException {
    if (changes.any() || routed == null) {
      routed = null;
      routed =
          IpArguments.rows(node.host().run("ip", "-json", "route", "show", "root", RANGE)).stream()
              .map(route -> IpArguments.text(route, "dst"))
              .collect(Collectors.toSet());
    }
    return routed;
  }

  /// Closes the socket that [#routed] has opened.
  void close() throws IOException {
    changes.close();
  }

  /// Makes or completes the task's uplink.
  void plug(NetworkSandbox sandbox) throws IOException {
    var record = sandbox.record();
    var outer = PREFIX + record.getUplink();
    var inner = innerName(record);
    var address = IpArguments.address(address(record.getUplink()));
    var gateway = IpArguments.address(GATEWAY);
    if (mtu == 0) {
      mtu = node.mtu();
    }
    try (var host = new Netlink(node.host());
        var task = new Netlink(sandbox.namespace())) {
      if (!task.has(inner)) {
        host.addVeth(outer, Networks.mac(GATEWAY), mtu, inner, sandbox.namespace());
      }
      task.address(inner, address, 32);
      sandbox.namespace().disableIpv6(inner);
      task.raise(inner);
      if (LanLinks.leading(record).isPresent()) {
        task.route(inner, gateway, 32, null);
        // It serves while the link to the LAN is missing.
        sandbox.namespace().ip(List.of("route replace default via " + GATEWAY + " metric 100"));
      } else {
        task.route(inner, IpArguments.address("0.0.0.0"), 0, gateway);
      }
      ReturnPath.route(sandbox);
      IpForwarding.require(node.host());
      node.host().sysctl("net.ipv4.conf." + outer + ".route_localnet", "1");
      node.host().disableIpv6(outer);
      host.address(outer, gateway, 32);
      host.setGroup(outer, record.getBridged() ? BRIDGED : leadsOut(record) ? OUTBOUND : INTERNAL);
      host.raise(outer);
      for (var further : record.getLinkLocalAddressesList()) {
        task.address(inner, IpArguments.address(further), 32);
        host.route(outer, IpArguments.address(further), 32, null);
      }
      host.route(outer, address, 32, null);
    }
  }
}
