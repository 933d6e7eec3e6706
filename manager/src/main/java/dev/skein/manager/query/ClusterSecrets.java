package dev.skein.manager.query;

import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.model.route.DnsZone;
import dev.skein.state.ClusterState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The secrets that the cluster's own settings name. Nobody removes such a secret, and only admins
/// change it.
public final class ClusterSecrets {
  private ClusterSecrets() {}

  /// Returns what uses the secret, as a plural for a sentence; null if nothing does.
  public static @Nullable String users(ClusterState state, String secret) {
    var cluster = state.cluster();
    if (cluster == null) {
      return null;
    }
    var spec = cluster.getSpec();
    if (spec.getBackup().getSecret().equalsIgnoreCase(secret)) {
      return "the scheduled backups";
    }
    if (!dnsZones(state, secret).isEmpty()) {
      return "the DNS challenges";
    }
    return spec.getOidc().getClientSecret().equalsIgnoreCase(secret)
        ? "the settings of single sign-on"
        : null;
  }

  /// Returns the zones for DNS-01 challenges whose credentials the secret holds.
  public static List<DnsZone> dnsZones(ClusterState state, String secret) {
    return DnsZone.all(ClusterRoutes.config(state).getAcme()).stream()
        .filter(zone -> zone.secret().equalsIgnoreCase(secret))
        .toList();
  }
}
