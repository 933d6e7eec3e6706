package dev.skein.overlay.wiring;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Ipv6Forwarding;
import dev.skein.host.net.Netlink;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.net.InetAddress;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The routed links between tasks and their node, which carry published ports and outbound traffic.
/// An uplink's number gives both its name and the task's address. The kernel takes a name only
/// once, so nodes that share a namespace never use the same address.
public final class Uplinks {

  public static final String PREFIX = Firewall.TASKS;

  /// Link-local, so it collides with no routed network, and away from the clouds' services.
  public static final String RANGE = Firewall.TASK_RANGE;

  /// Site-local, which no network uses any more. With such a source, programs still prefer IPv4 for
  /// a server that has both; with a unique local one they would not.
  private static final String IPV6_PREFIX = "fec0:0:0:534b::";

  private static final InetAddress IPV6_GATEWAY = IpArguments.address("fe80::1");
  private static final int IPV6_MTU_MIN = 1280;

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

  /// Whether the node had IPv6 when [#routed] last looked.
  private boolean hasIpv6;

  Uplinks(Underlay node) {
    this.node = node;
    changes = new NetworkChanges(node.host(), NetworkChanges.ALL_ROUTES);
  }

  static String address(int number) {
    return "169.254.%d.%d".formatted(64 + number / 256, number % 256);
  }

  static String ipv6Address(int number) {
    return IPV6_PREFIX + Integer.toHexString(number);
  }

  /// Whether the task's connections to IPv6 addresses would leave through its uplink.
  private static boolean takesIpv6(SandboxRecord record) {
    return record.getUplink() != 0
        && leadsOut(record)
        && !record.hasGuest()
        && LanLinks.leading(record).isEmpty();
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
        .filter(address ->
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
  /// inherits the tracked flows of an earlier one. It also follows from the node, because nodes
  /// that share a namespace attach the same id at the same time when `skein doctor` runs.
  ///
  /// @param taken this node's numbers, whose links may be missing just now
  int freeNumber(String taskId, Collection<Integer> taken) throws IOException {
    var start = Integer.parseInt(IpArguments.digest(node.tag() + taskId), 0, 7, 16);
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
      hasIpv6 = nodeHasIpv6();
      var found = new HashSet<>(routes("-4", RANGE));
      if (hasIpv6) {
        found.addAll(routes("-6", IPV6_PREFIX + "/64"));
      }
      routed = found;
    }
    return routed;
  }

  private List<String> routes(String family, String range) throws IOException {
    return IpArguments.rows(node.host().run("ip", family, "-json", "route", "show", "root", range))
        .stream()
        .map(route -> IpArguments.text(route, "dst"))
        .toList();
  }

  private boolean nodeHasIpv6() throws IOException {
    return Ipv6Forwarding.isUseful(node.host()) && mtu() >= IPV6_MTU_MIN;
  }

  private int mtu() throws IOException {
    if (mtu == 0) {
      mtu = node.mtu();
    }
    return mtu;
  }

  /// Whether a task can have IPv6 on its uplink, as [#routed] last found the node.
  boolean needsIpv6(SandboxRecord record) {
    return hasIpv6 && takesIpv6(record);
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
    try (var host = new Netlink(node.host());
        var task = new Netlink(sandbox.namespace())) {
      var isNew = !task.has(inner);
      if (isNew) {
        host.addVeth(outer, Networks.mac(GATEWAY), mtu(), inner, sandbox.namespace());
      }
      if (isNew || !takesIpv6(record)) {
        sandbox.namespace().disableIpv6(inner);
        node.host().disableIpv6(outer);
      }
      task.address(inner, address, 32);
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

  /// Adds IPv6 to a complete uplink, if the node has it. The node's route comes last here too.
  void plugIpv6(NetworkSandbox sandbox) throws IOException {
    var record = sandbox.record();
    if (!takesIpv6(record) || !nodeHasIpv6()) {
      return;
    }
    var outer = PREFIX + record.getUplink();
    var inner = innerName(record);
    var address = IpArguments.address(ipv6Address(record.getUplink()));
    Ipv6Forwarding.require(node.host());
    try (var host = new Netlink(node.host());
        var task = new Netlink(sandbox.namespace())) {
      // A task is no router for its node.
      var settings = "net.ipv6.conf." + outer;
      node.host()
          .sysctl(
              Map.of(
                  settings + ".accept_ra", "0",
                  settings + ".accept_redirects", "0",
                  settings + ".addr_gen_mode", "1"));
      node.host().sysctl(settings + ".disable_ipv6", "0");
      host.address(outer, IPV6_GATEWAY, 64);
      // The task's own sysctl may have turned IPv6 off.
      if (sandbox.namespace().setting("net.ipv6.conf.all.disable_ipv6").equals("0")) {
        sandbox.namespace().sysctl("net.ipv6.conf." + inner + ".disable_ipv6", "0");
        task.address(inner, address, 128);
        task.routeAll(inner, IPV6_GATEWAY, address);
      }
      host.route(outer, address, 128, null);
    }
  }
}
