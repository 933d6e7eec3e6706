package dev.skein.cli.dev;

import com.google.gson.JsonParser;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.net.Cidr;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/// The link between an isolated cluster and its host. The host reaches the nodes, and is their
/// router with address translation. No other machine reaches them.
///
/// @param root the cluster's directory
record HostUplink(Path root) {

  private static final Namespace HOST = Namespace.HOST;

  /// Later ranges serve hosts whose VPN has a route for all of an earlier one.
  private static final List<String> RANGES = List.of("10.77.", "172.29.", "198.18.");

  private static final int SUBNETS_PER_RANGE = 250;

  /// A wider route replaces the default route, as the two halves of many VPNs do.
  private static final int PREFIX_MIN = 8;

  private static final int TRIAL_MILLIS = 3000;

  /// Written before anything that it stands for, so that a crash leaves nothing unknown.
  private Path record() {
    return root.resolve("uplink");
  }

  boolean exists() {
    return Files.exists(record());
  }

  private NodeIsolation isolation() {
    return NodeIsolation.of(root);
  }

  /// The host's end of the link.
  private String link() {
    return IpForwarding.LOCAL_CLUSTER + isolation().tag();
  }

  private String table() {
    return "table ip skein_dev_" + isolation().tag();
  }

  private String noTable() {
    return "add %1$s\ndelete %1$s\n".formatted(table());
  }

  /// Connects the hub, which must exist.
  ///
  /// @return how the addresses of the cluster's subnet begin
  String create() throws IOException {
    Files.writeString(record(), "");
    var hub = isolation().hub();
    HOST.ip(List.of("link add %s type veth peer name host netns %s".formatted(link(), hub)));
    HOST.disableIpv6(link());
    HOST.ip(List.of("link set " + link() + " up"));
    new Namespace(isolation().file())
        .ip(List.of("link set host up master " + NodeIsolation.BRIDGE));
    var network = claimSubnet();
    Files.writeString(record(), network);
    HOST.ip(
        List.of(
            "address add %s%d/24 dev %s noprefixroute"
                .formatted(network, NodeIsolation.ROUTER, link())));
    repair();
    return network;
  }

  /// The kernel refuses a second route for a subnet, so clusters that start together get different
  /// ones.
  private String claimSubnet() throws IOException {
    for (var network : freeSubnets(HOST.run("ip", "-4", "-j", "route", "show", "table", "all"))) {
      try {
        HOST.ip(List.of("route add %s0/24 dev %s".formatted(network, link())));
        return network;
      } catch (IOException e) {
        if (!String.valueOf(e.getMessage()).contains("exists")) {
          throw e;
        }
      }
    }
    throw new FailureException(
        "this machine has routes for all of %s0.0/16, so no subnet is free for the nodes"
            .formatted(String.join("0.0/16, ", RANGES)));
  }

  /// The beginnings of the /24 subnets that no route touches.
  ///
  /// @param routes as `ip -j route` prints them
  static List<String> freeSubnets(String routes) {
    var taken = new ArrayList<Cidr>();
    for (var route : JsonParser.parseString(routes).getAsJsonArray()) {
      var to = route.getAsJsonObject().get("dst").getAsString();
      if (!to.equals("default")) {
        taken.add(Cidr.parse(to.contains("/") ? to : to + "/32"));
      }
    }
    taken.removeIf(route -> route.prefixLength() < PREFIX_MIN);
    return RANGES.stream()
        .flatMap(range -> IntStream.range(0, SUBNETS_PER_RANGE).mapToObj(i -> range + i + "."))
        .filter(network -> taken.stream().noneMatch(Cidr.parse(network + "0/24")::overlaps))
        .toList();
  }

  /// Restores the host's rules, which a firewall removes when it reloads.
  void repair() throws IOException {
    try {
      HOST.run("nft", "list " + table());
    } catch (IOException missing) {
      HOST.nft(noTable() + table() + " " + rules());
    }
    IpForwarding.repair(HOST);
    Firewall.open(HOST, link());
  }

  private String rules() throws IOException {
    return """
    {
      chain forward {
        type filter hook forward priority 0;
        iifname "%1$s" ip saddr != %2$s0/24 drop
        iifname "%1$s" tcp flags syn tcp option maxseg size set rt mtu
        oifname "%1$s" ct state != { established, related } drop
      }
      chain postrouting {
        type nat hook postrouting priority 100;
        ip saddr %2$s0/24 oifname != "%1$s" masquerade
      }
    }
    """
        .formatted(link(), Files.readString(record()));
  }

  /// Advice if the host's firewall keeps the nodes in. Tries a connection through the host to a
  /// namespace that stands for the world.
  Optional<String> obstacle() throws IOException {
    var network = Files.readString(record());
    var router = network + NodeIsolation.ROUTER;
    var far = network + (NodeIsolation.ROUTER - 2);
    var hub = new Namespace(isolation().file());
    try {
      var world = Namespace.create(world().file());
      HOST.ip(
          List.of(
              "link add %s up type veth peer name eth0 netns %s"
                  .formatted(trialLink(), world.file()),
              "address add %s/32 dev %s".formatted(router, trialLink()),
              "route add %s/32 dev %s".formatted(far, trialLink())));
      world.ip(List.of("address add " + far + "/24 dev eth0", "link set eth0 up"));
      hub.ip(List.of("route replace %s/32 via %s".formatted(far, router)));
      return connects(hub, world, far)
          ? Optional.empty()
          : Optional.of(
              ("this machine's firewall drops what the nodes send, so they can't pull images. Let"
                      + " it forward from and to the link %1$s, for example: iptables -I FORWARD -i"
                      + " %1$s -j ACCEPT; iptables -I FORWARD -o %1$s -j ACCEPT")
                  .formatted(link()));
    } finally {
      delete(trialLink());
      world().delete();
    }
  }

  private static boolean connects(Namespace from, Namespace to, String address) throws IOException {
    try (var server = to.call(ServerSocketChannel::open).bind(new InetSocketAddress(address, 0));
        var client = from.call(SocketChannel::open)) {
      try {
        client.socket().connect(server.getLocalAddress(), TRIAL_MILLIS);
        return true;
      } catch (IOException e) {
        return false;
      }
    }
  }

  private Namespace world() {
    return new Namespace(isolation().file().resolveSibling(isolation().namespace("world")));
  }

  /// Not named like our other links, which firewalls let pass.
  private String trialLink() {
    return "trial" + isolation().tag();
  }

  /// Undoes as much as [#create] has done.
  void remove() throws IOException {
    if (!exists()) {
      return;
    }
    delete(trialLink());
    world().delete();
    delete(link());
    HOST.nft(noTable());
    Firewall.close(HOST, link());
    IpForwarding.release(HOST);
    Files.delete(record());
  }

  private static void delete(String link) throws IOException {
    if (HOST.links().contains(link)) {
      HOST.ip(List.of("link delete " + link));
    }
  }
}
