package dev.skein.manager.route.dns;

import dev.skein.common.text.LetterCase;
import dev.skein.model.route.DnsZone;
import dev.skein.proto.v1.AcmeConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.xbill.DNS.DClass;
import org.xbill.DNS.ExtendedResolver;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/// Asks the DNS about the records of challenges, without a cache. Names have no final dot.
record DnsLookup(AcmeConfig config) {
  private static final int CNAMES_MAX = 8;
  private static final int RECORDS_MAX = 8;

  /// Returns the name at which the CA finds the records of this name.
  String follow(String name) throws IOException {
    for (var hops = 0; hops <= CNAMES_MAX; hops++) {
      var alias = find(name, Type.CNAME);
      // A wildcard's CNAME gives way to a record of the name itself.
      if (alias.isEmpty()
          || (DnsZone.of(DnsZone.all(config), name).isPresent()
              && alias.equals(find(name.replaceFirst("[^.]+", "*"), Type.CNAME)))) {
        return name;
      }
      name = alias.getFirst();
    }
    throw new IOException("more than " + CNAMES_MAX + " CNAME records lead to " + name);
  }

  /// Whether the host may owe its addresses to a wildcard. A record of its own can look the same.
  boolean resolvesLikeWildcard(String host) throws IOException {
    for (var type : List.of(Type.CNAME, Type.A, Type.AAAA)) {
      var own = Set.copyOf(find(host, type));
      if (!own.isEmpty()) {
        return own.equals(Set.copyOf(find(host.replaceFirst("[^.]+", "*"), type)));
      }
    }
    return false;
  }

  /// Returns the name of the zone that the name lies in; empty if no NS record is found.
  String apex(String name) throws IOException {
    return name.isEmpty() || !find(name, Type.NS).isEmpty()
        ? name
        : apex(name.replaceFirst("[^.]+\\.?", ""));
  }

  /// Returns for each authoritative server that answers whether it has the value.
  Map<String, Boolean> survey(String name, String value) throws IOException {
    var found = new TreeMap<String, Boolean>();
    var resolver = config.getDnsResolver().isEmpty() ? null : client(config.getDnsResolver());
    for (var host : find(apex(name), Type.NS)) {
      var addresses = new ArrayList<>(find(host, Type.A));
      addresses.addAll(find(host, Type.AAAA));
      for (var address : addresses) {
        var server = new SimpleResolver(InetAddress.ofLiteral(address));
        if (resolver != null
            && resolver.getAddress().getAddress().equals(server.getAddress().getAddress())) {
          server.setPort(resolver.getPort());
        }
        server.setTimeout(Duration.ofSeconds(2));
        try {
          var answer = server.send(query(name, Type.TXT));
          if (answer.getHeader().getFlag(Flags.AA)) {
            var has = data(answer).contains(value);
            found.put("%s (%s)".formatted(host, address), has);
          }
        } catch (IOException unreachable) {
          // The CA may reach a server that the leader can't, such as one with IPv6.
        }
      }
    }
    return found;
  }

  private List<String> find(String name, int type) throws IOException {
    var given = config.getDnsResolver();
    var resolver = given.isEmpty() ? new ExtendedResolver() : client(given);
    var who = given.isEmpty() ? "the leader's resolver" : "the resolver " + given;
    var answer = send(resolver, query(name, type), who);
    if (answer.getRcode() != Rcode.NOERROR && answer.getRcode() != Rcode.NXDOMAIN) {
      throw new IOException(who + " answers " + Rcode.string(answer.getRcode()) + " for " + name);
    }
    return data(answer).stream()
        .map(each -> LetterCase.lower(each).replaceFirst("\\.$", ""))
        .limit(RECORDS_MAX)
        .toList();
  }

  private static Message query(String name, int type) throws IOException {
    return Message.newQuery(Record.newRecord(Name.fromString(name + "."), type, DClass.IN));
  }

  /// Returns the answers to the question itself, without those about a CNAME's target.
  private static List<String> data(Message answer) {
    return answer.getSection(Section.ANSWER).stream()
        .filter(answer.getQuestion()::sameRRset)
        .map(DnsLookup::text)
        .toList();
  }

  /// The zone file form of a TXT value may or may not have quotes.
  private static String text(Record record) {
    return record instanceof TXTRecord txt
        ? String.join("", txt.getStrings())
        : record.rdataToString();
  }

  static SimpleResolver client(String address) {
    var server = DnsZone.server(address);
    return new SimpleResolver(new InetSocketAddress(server.getHostString(), server.getPort()));
  }

  /// Waits for the answer for at most 10 seconds.
  static Message send(Resolver server, Message message, String who) throws IOException {
    try {
      return server.send(message);
    } catch (IOException | IllegalArgumentException e) {
      throw new IOException(who + " can't be reached, or does not answer", e);
    }
  }
}
