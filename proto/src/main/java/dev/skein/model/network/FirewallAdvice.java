package dev.skein.model.network;

import dev.skein.proto.v1.HostFirewall.Chain;
import dev.skein.proto.v1.HostFirewall.Tool;
import dev.skein.proto.v1.PortConfig;
import java.net.Inet4Address;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// Writes the command line that opens a published port in a host's firewall. It admits no more
/// clients than the port's address and allow-list do, and only one client to a database. Pure.
final class FirewallAdvice {
  /// The default ports of SQL Server, Oracle, etcd, MySQL, PostgreSQL, RabbitMQ, CouchDB, Redis,
  /// Neo4j, InfluxDB, ClickHouse, Cassandra, Kafka, Elasticsearch, Memcached, CockroachDB and
  /// MongoDB.
  private static final Set<Integer> DATABASES =
      Set.of(
          1433, 1521, 2379, 3306, 5432, 5672, 5984, 6379, 7687, 8086, 8123, 9042, 9092, 9200, 11211,
          26257, 27017);

  private static final String CLIENT = "CLIENT_IP";
  private static final String CHOSEN = "PORT";
  private static final int SOURCES_MAX = 3;

  private final String protocol;
  private final String number;

  /// Empty for all of the node's addresses.
  private final String address;

  /// One empty text for all clients.
  private final List<String> sources;

  FirewallAdvice(PortConfig port) {
    protocol = Ports.name(Ports.protocol(port));
    number = port.getPublishedPort() == 0 ? CHOSEN : String.valueOf(port.getPublishedPort());
    address =
        Ports.address(port)
            .filter(each -> each instanceof Inet4Address && !each.isAnyLocalAddress())
            .map(each -> each.getHostAddress())
            .orElse("");
    var allowed = port.getOptions().getAllowList();
    if (AddressLists.limits(allowed)) {
      var fits = allowed.size() <= SOURCES_MAX && !String.join("", allowed).contains(":");
      sources = fits ? allowed : List.of(CLIENT);
    } else {
      sources = List.of(DATABASES.contains(port.getTargetPort()) ? CLIENT : "");
    }
  }

  /// @param closing the chains that each need a rule
  String text(List<Chain> closing) {
    var line =
        closing.stream()
            .flatMap(chain -> sources.stream().map(source -> command(chain, source)))
            .distinct()
            .collect(Collectors.joining(" && "));
    var lasts =
        closing.stream()
            .map(Chain::getTool)
            .allMatch(tool -> tool == Tool.TOOL_UFW || tool == Tool.TOOL_FIREWALLD);
    return "%s, run \"%s\" there%s%s"
        .formatted(
            sources.contains(CLIENT) ? "to admit one client" : "to open it",
            line,
            number.equals(CHOSEN) ? ", with the chosen number as " + CHOSEN : "",
            lasts ? "" : ", and add the rule to those that load at boot");
  }

  private String command(Chain chain, String source) {
    return switch (chain.getTool()) {
      case TOOL_UFW -> ufw(chain, source);
      case TOOL_FIREWALLD -> firewalld(chain, source);
      case TOOL_IPTABLES -> "iptables-nft " + iptables(chain, source);
      case TOOL_IPTABLES_LEGACY -> "iptables-legacy " + iptables(chain, source);
      case TOOL_NFT, UNRECOGNIZED -> nft(chain, source);
    };
  }

  private String ufw(Chain chain, String source) {
    var verb =
        "ufw " + (chain.getForward() ? "route " : "") + (chain.getInsert() ? "prepend " : "");
    // Its short form takes only TCP and UDP.
    return source.isEmpty() && address.isEmpty() && !protocol.equals("sctp")
        ? verb + "allow %s/%s".formatted(number, protocol)
        : verb
            + "allow %sto %s port %s%s"
                .formatted(
                    part("from ", source, " "),
                    address.isEmpty() ? "any" : address,
                    number,
                    " proto " + protocol);
  }

  /// Adds the rule twice, because a reload would briefly remove other programs' rules.
  private String firewalld(Chain chain, String source) {
    var rule =
        source.isEmpty() && address.isEmpty()
            ? "--add-port=%s/%s".formatted(number, protocol)
            : "--add-rich-rule='rule family=ipv4 %s%sport port=%s protocol=%s accept'"
                .formatted(
                    part("source address=", source, " "),
                    part("destination address=", address, " "),
                    number,
                    protocol);
    return "firewall-cmd --zone=%1$s %2$s && firewall-cmd --permanent --zone=%1$s %2$s"
        .formatted(chain.getPlace(), rule);
  }

  private String iptables(Chain chain, String source) {
    var destination =
        chain.getForward()
            ? "-m conntrack " + part("--ctorigdst ", address, " ") + "--ctorigdstport "
            : part("-d ", address, " ") + "--dport ";
    return "%s %s -p %s %s%s%s -j ACCEPT"
        .formatted(
            chain.getInsert() ? "-I" : "-A",
            chain.getPlace(),
            protocol,
            part("-s ", source, " "),
            destination,
            number);
  }

  private String nft(Chain chain, String source) {
    var destination =
        chain.getForward()
            ? part("ct original ip daddr ", address, " ")
                + "meta l4proto %s ct original proto-dst".formatted(protocol)
            : part("ip daddr ", address, " ") + protocol + " dport";
    return "nft %s rule %s %s%s %s accept"
        .formatted(
            chain.getInsert() ? "insert" : "add",
            chain.getPlace(),
            part("ip saddr ", source, " "),
            destination,
            number);
  }

  private static String part(String before, String value, String after) {
    return value.isEmpty() ? "" : before + value + after;
  }
}
