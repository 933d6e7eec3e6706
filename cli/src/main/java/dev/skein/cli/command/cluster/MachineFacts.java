package dev.skein.cli.command.cluster;

import dev.skein.common.net.NumericAddress;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// What is known of a machine before anything is changed.
///
/// @param name as the user has written it
/// @param report by the keys of `machine.sh`, and `dialed` and `chosen` from the client
record MachineFacts(String name, Map<String, String> report) {
  private static final String RENAME = "run there: hostnamectl set-hostname NAME";

  /// The value of a key; empty if there is none.
  String text(String key) {
    return report.getOrDefault(key, "");
  }

  /// Whether an address is on one of the machine's interfaces.
  boolean owns(InetAddress address) {
    return parsed(text("addresses").split(" ")).anyMatch(address::equals);
  }

  /// The addresses at which other nodes may reach it, the best first: the one that ssh has dialed,
  /// the one at which it has arrived, and the default route's. IPv4 goes before IPv6.
  List<InetAddress> candidates() {
    if (!text("chosen").isEmpty()) {
      return parsed(text("chosen")).toList();
    }
    return parsed(text("dialed"), text("arrival"), text("source"))
        .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
        .distinct()
        .sorted(Comparator.comparing(address -> address instanceof Inet6Address))
        .toList();
  }

  private static Stream<InetAddress> parsed(String... texts) {
    return Stream.of(texts).flatMap(text -> NumericAddress.parse(text).stream());
  }

  /// Warns of each default port of routes that another program uses.
  List<String> routePortWarnings() {
    return Stream.of(text("used").split(" "))
        .filter(List.of("80/tcp", "443/tcp")::contains)
        .map(port ->
            "%s: %s is used by another program: stop it before you add a route, or this node can't serve routes there"
                .formatted(name(), port))
        .toList();
  }

  /// Says how to open a port, such as `2377/udp`.
  String openingAdvice(String port) {
    return text("opening").replace("PORT", port);
  }

  /// Returns what keeps the machine out of the cluster, with its remedy; empty if nothing does.
  ///
  /// @param earlier the machines before it on the command line
  String problem(List<MachineFacts> earlier, ClusterFacts cluster) {
    var hostname = text("hostname");
    var isMember = cluster.node(text("node")).isPresent();
    for (var other : earlier) {
      if (other.text("boot").equals(text("boot"))) {
        return "it is the same machine as " + other.name;
      } else if (!isMember && other.text("hostname").equals(hostname)) {
        return other.name + " has the host name " + hostname + " too; " + RENAME;
      }
    }
    if (isMember) {
      return "";
    } else if (isNode()) {
      return "it belongs to another cluster, or was removed from this one; to give that up with its"
          + " tasks, run there: skein swarm leave --force";
    } else if (cluster.named(hostname).isPresent()) {
      // A daemon calls itself inactive until its join is complete.
      var joining = text("state").isEmpty() ? "" : "if it is still joining, try again; otherwise ";
      return "the cluster has a node %s already; %sremove that with \"skein node rm\", or %s"
          .formatted(hostname, joining, RENAME);
    } else if (!text("swarm").isEmpty()) {
      return "it is a member of a Docker Swarm, which holds the ports that Skein needs. Move each"
          + " stack with \"skein stack import --from ssh://%s STACK\", and only then leave that swarm"
              .formatted(name)
          + (ownProblem().isEmpty() ? "" : "; also, " + ownProblem());
    }
    return ownProblem();
  }

  /// Returns what keeps Skein from being uninstalled without a loss; empty if nothing does.
  String removalProblem() {
    if (text("architecture").isEmpty() || !text("foreign").isEmpty()) {
      return "its Skein is not from the Debian package: drain it, and remove it by hand";
    } else if (!text("purge").isEmpty()) {
      return "its package is so old that its removal would delete the volumes: first run \"skein"
          + " swarm upgrade\", or install the new package there";
    } else if (text("state").isEmpty() && !text("installed").isEmpty()) {
      return "its daemon does not answer, so its data can't move; run there: systemctl start skein";
    }
    return "";
  }

  /// Whether it belongs to any cluster of Skein.
  boolean isNode() {
    return !text("state").isEmpty() && !text("state").equals("inactive");
  }

  /// Returns what keeps it out of every cluster, apart from Docker's Swarm; empty if nothing does.
  String ownProblem() {
    return text("problems").isEmpty() && candidates().isEmpty()
        ? "it has no address that other nodes could use: name one with --advertise-addr"
        : text("problems");
  }
}
