package dev.skein.manager.route.dns;

import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.model.route.DnsZone;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.DnsRecord;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/// What an order does in the DNS. Each call blocks for a limited time, and its exception's message
/// is for the operator. Thread-safe.
public class ChallengeRecords {
  /// The wait if no authoritative server can be asked.
  private static final Duration BLIND = Duration.ofMinutes(1);

  private final Map<String, String> environment;

  /// @param environment the daemon's variables, which name the proxies and the authorities
  public ChallengeRecords(Map<String, String> environment) {
    this.environment = environment;
  }

  /// Returns the name of the host's record, after CNAMEs; empty if the host gets HTTP-01.
  ///
  /// @param hasFailed whether a check has failed since the host's last certificate
  public String locate(AcmeConfig config, String host, boolean hasFailed) throws IOException {
    var name = DnsZone.CHALLENGE + host.replace("*.", "");
    if (config.getDnsZonesCount() > 0) {
      var lookup = new DnsLookup(config);
      try {
        name = lookup.follow(name);
        var zone = DnsZone.of(DnsZone.all(config), name);
        // A longer apex is that of a delegated zone.
        if (zone.isPresent() && lookup.apex(name).length() <= zone.get().name().length()) {
          // A record below a host hides it from a DNS wildcard (RFC 4592).
          var isBelow =
              name.equals(DnsZone.CHALLENGE + host) && host.endsWith("." + zone.get().name());
          return !hasFailed && isBelow && lookup.resolvesLikeWildcard(host) ? "" : name;
        }
      } catch (IOException e) {
        // A host outside the zones must not depend on the leader's resolver.
        if (Routes.isWildcard(host) || DnsZone.of(DnsZone.all(config), name).isPresent()) {
          throw e;
        }
      }
    }
    if (Routes.isWildcard(host)) {
      throw new IOException(inNoZone(name));
    }
    return "";
  }

  private static String inNoZone(String name) {
    return name + " lies in no zone that Skein may change; add it with --acme-dns-add";
  }

  /// Adds or removes the record.
  public void set(ClusterState state, DnsRecord record, boolean isPresent)
      throws IOException, InterruptedException {
    var name = record.getName();
    var zone =
        DnsZone.of(DnsZone.all(ClusterRoutes.config(state).getAcme()), name)
            .orElseThrow(() -> new IOException(inNoZone(name)));
    var secret = state.byName(Kinds.SECRET, zone.secret());
    var credentials = secret == null ? "" : secret.getSpec().getData().toStringUtf8().strip();
    var failed = "zone %s at %s: ".formatted(zone.name(), zone.address());
    try {
      DnsProvider.of(zone, credentials, environment).set(name, record.getValue(), isPresent);
    } catch (IOException e) {
      throw new IOException(failed + e.getMessage(), e);
    } catch (RuntimeException e) {
      throw new IOException(failed + "the answer is not one of " + zone.provider(), e);
    }
  }

  /// Returns who may still lack the record at this age; empty if the CA can check it.
  public String awaited(AcmeConfig config, DnsRecord record, Duration age) throws IOException {
    var servers = new DnsLookup(config).survey(record.getName(), record.getValue());
    if (servers.isEmpty() && age.compareTo(BLIND) < 0) {
      return "name servers that the leader can't reach";
    }
    servers.values().removeIf(has -> has);
    return String.join(", ", servers.keySet());
  }
}
