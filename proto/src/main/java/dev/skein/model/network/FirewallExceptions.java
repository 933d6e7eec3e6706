package dev.skein.model.network;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Protocol;

/// The values of `ServiceSpec.task_firewall_allow`.
public final class FirewallExceptions {
  /// Tasks may connect to the cloud's metadata service.
  public static final String METADATA = "metadata";

  /// Tasks may connect to the assigned ports that have no access control.
  public static final String PORTS = "ports";

  private static final String HOST_FIREWALL = "host-firewall:";

  private FirewallExceptions() {}

  /// Returns the exception that lets a published port bypass the default policy and the input rules
  /// of the nodes' firewalls.
  public static String hostFirewall(Protocol protocol, int publishedPort) {
    return HOST_FIREWALL + Ports.text(protocol, publishedPort);
  }

  /// Whether the firewalls' defaults apply. In an upgraded cluster, they wait until the migration
  /// has recorded the exceptions that existing services need.
  public static boolean areRecorded(Cluster cluster) {
    return FeatureLevels.level(cluster) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE
        && !cluster.getExceptionsPending();
  }

  /// Returns the value unchanged.
  ///
  /// @throws IllegalArgumentException if it names no exception
  public static String checked(String value) {
    if (!value.equals(METADATA) && !value.equals(PORTS)) {
      throw new IllegalArgumentException(
          "the task firewall has no exception \"%s\": use %s or %s"
              .formatted(value, METADATA, PORTS));
    }
    return value;
  }
}
