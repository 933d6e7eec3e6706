package dev.skein.model.network;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Protocol;

/// The values of `ServiceSpec.task_firewall_allow`.
public final class FirewallExceptions {
  /// Tasks may connect to the cloud's metadata service.
  public static final String METADATA = "metadata";

  /// Tasks may connect to the assigned and `bridge` ports that have no access control.
  public static final String PORTS = "ports";

  /// Other tasks on the network `bridge` may connect directly to the service's protected ports, and
  /// to those that it publishes on a specific address.
  public static final String BRIDGE = "bridge";

  private static final String HOST_FIREWALL = "host-firewall:";
  private static final int PORT_MAX = 65_535;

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

  /// Whether the value is an exception from the host firewall, and not from the task firewall.
  public static boolean isHostFirewall(String value) {
    return value.startsWith(HOST_FIREWALL);
  }

  /// Whether the value grants the tasks access to others, and not others access to the tasks.
  public static boolean isOutbound(String value) {
    return value.equals(METADATA) || value.equals(PORTS);
  }

  /// Returns the value as specs store it, which always names a port's protocol.
  ///
  /// @throws IllegalArgumentException if it names no exception
  public static String checked(String value) {
    if (isOutbound(value) || value.equals(BRIDGE)) {
      return value;
    }
    if (!isHostFirewall(value)) {
      throw new IllegalArgumentException(
          "there is no firewall exception \"%s\": use %s, %s, %s or %sPORT[/PROTOCOL]"
              .formatted(value, METADATA, PORTS, BRIDGE, HOST_FIREWALL));
    }
    var port = value.substring(HOST_FIREWALL.length());
    var parts = port.split("/", -1);
    if (!port.matches("[1-9][0-9]{0,4}(/(tcp|udp|sctp))?")
        || Integer.parseInt(parts[0]) > PORT_MAX) {
      throw new IllegalArgumentException(
          "\"%s\" names no published port: write one from 1 to %d with tcp, udp or sctp, such as %s8080/tcp"
              .formatted(value, PORT_MAX, HOST_FIREWALL));
    }
    return parts.length == 1 ? value + "/tcp" : value;
  }
}
