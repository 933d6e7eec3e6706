package dev.skein.model;

import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.TaskSpec;

/// What networks and their options mean.

public final class Networks {
  /// The capability of a node that can give tasks overlay networks.
  public static final String OVERLAY_CAPABILITY = "overlay";

  /// The capability of a node that can encrypt overlay traffic.
  public static final String ENCRYPTION_CAPABILITY = "overlay-encryption";

  /// Name and id of the predefined network that is the node's own.
  public static final String HOST = "host";

  /// Name and id of the predefined network that only leads out of the node.
  public static final String BRIDGE = "bridge";

  /// Name and id of the predefined network that has only loopback.
  public static final String NONE = "none";

  /// The option that asks for encryption.
  public static final String ENCRYPTED_OPTION = "encrypted";

  /// The option that sets the MTU.
  public static final String MTU_OPTION = "com.docker.network.driver.mtu";

  private Networks() {}

  /// Whether the target is [#HOST], [#BRIDGE] or [#NONE]: managers allocate nothing in these.
  public static boolean isLocal(String target) {
    return target.equals(HOST) || target.equals(BRIDGE) || target.equals(NONE);
  }

  /// Whether the spec names the network with this id.
  public static boolean joins(TaskSpec spec, String networkId) {
    return spec.getNetworksList().stream().anyMatch(each -> each.getTarget().equals(networkId));
  }

  /// Whether traffic between nodes must be encrypted. The option needs no value.
  public static boolean isEncrypted(NetworkSpec spec) {
    return !spec.getOptionsOrDefault(ENCRYPTED_OPTION, "false").equalsIgnoreCase("false");
  }

  /// The MTU of the path between the nodes in bytes, as an admitted spec sets it; 0 if it does not.
  /// As in Docker, tasks get this less the tunnel's headers.
  public static int mtu(NetworkSpec spec) {
    return Integer.parseInt(spec.getOptionsOrDefault(MTU_OPTION, "0"));
  }

  /// An address without its prefix length.
  public static String bare(String address) {
    var slash = address.indexOf('/');
    return slash < 0 ? address : address.substring(0, slash);
  }
}
