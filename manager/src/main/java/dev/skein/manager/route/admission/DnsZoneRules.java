package dev.skein.manager.route.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.query.ClusterSecrets;
import dev.skein.manager.route.dns.DnsProvider;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.DnsZone;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.Map;

/// Validates the zones for DNS-01 challenges, and their secrets. No message quotes a secret.
final class DnsZoneRules {
  private static final int ZONES_MAX = 32;

  private DnsZoneRules() {}

  static void check(ClusterState state, AcmeConfig config) throws Rejection {
    SpecLimits.checkCount(config.getDnsZonesCount(), "DNS zones", ZONES_MAX);
    Rejection.validate("acme-dns-add", () -> DnsZone.all(config));
    if (!config.getDnsResolver().isEmpty()) {
      Rejection.validate("acme-dns-resolver", () -> DnsZone.server(config.getDnsResolver()));
    }
    for (var route : RouteReferences.all(state)) {
      if (needsZone(config, route)) {
        throw invalid("the wildcard %s needs a DNS zone: first remove its route", route.getHost());
      }
    }
    for (var zone : DnsZone.all(config)) {
      var secret = state.byName(Kinds.SECRET, zone.secret());
      if (secret != null) {
        check(zone, secret.getSpec());
      } else if (!zone.secret().isEmpty()) {
        throw invalid("secret not found: %s: create it before the zone", zone.secret());
      }
    }
  }

  /// One zone is enough, because a CNAME may lead there.
  static boolean needsZone(AcmeConfig config, Route route) {
    return config.getDnsZonesCount() == 0
        && Routes.isWildcard(route.getHost())
        && Routes.tls(route) == RouteTls.ROUTE_TLS_ACME;
  }

  /// Checks that a new version of a secret suits the zones that name it.
  static void checkVersion(ClusterState state, ConfigSpec secret) throws Rejection {
    for (var zone : ClusterSecrets.dnsZones(state, secret.getName())) {
      check(zone, secret);
    }
  }

  private static void check(DnsZone zone, ConfigSpec secret) throws Rejection {
    Rejection.validate(
        "zone %s: secret %s".formatted(zone.name(), secret.getName()),
        () -> DnsProvider.of(zone, secret.getData().toStringUtf8().strip(), Map.of()));
  }
}
