package dev.skein.model.network;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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

  /// The driver of the cluster's networks, apart from those of [Lans].
  public static final String OVERLAY = "overlay";

  /// The predefined networks that every node has, even outside a swarm.
  public static final List<Network> LOCAL =
      List.of(local(BRIDGE, BRIDGE), local(HOST, HOST), local(NONE, "null"));

  /// Room for the managers' answers to one node's one-off containers, each with its request: the
  /// node's object must fit into the log.
  public static final int CONTAINER_BYTES_PER_NODE = 64 << 10;

  /// What an answer with two addresses adds to its request, at most.
  private static final int ANSWER_BYTES = 112;

  private static final int SHORT_ID_CHARS = 12;
  private static final Pattern NAME = Pattern.compile("[\\w*][\\w.-]{0,252}");

  private Networks() {}

  private static Network local(String name, String driver) {
    return Network.newBuilder()
        .setId(name)
        .setSpec(NetworkSpec.newBuilder().setName(name).setDriver(driver))
        .build();
  }

  /// The ids of the spec's overlay and LAN networks, in order.
  public static List<String> overlays(TaskSpec spec) {
    return spec.getNetworksCount() == 0
        ? List.of()
        : spec.getNetworksList().stream()
            .map(NetworkAttachmentConfig::getTarget)
            .filter(target -> !isLocal(target))
            .toList();
  }

  /// Returns the names of the service and its tasks in a network, in lower case.
  public static Set<String> dnsNames(ServiceSpec spec, String network) {
    var names = new HashSet<String>();
    for (var joined : spec.getTaskTemplate().getNetworksList()) {
      if (joined.getTarget().equals(network)) {
        Stream.of(
                List.of(spec.getName(), spec.getTaskTemplate().getContainerSpec().getHostname()),
                spec.getAliasesList(),
                joined.getAliasesList())
            .flatMap(List::stream)
            .forEach(name -> names.add(LetterCase.lower(name)));
      }
    }
    names.remove("");
    return names;
  }

  /// Why a node lacks a capability; null if it has it.
  public static @Nullable String lack(NodeDescription node, String capability) {
    for (var each : node.getCapabilitiesList()) {
      if (each.getName().equals(capability)) {
        return each.getAvailable() ? null : each.getReason();
      }
    }
    return "it does not report the capability " + capability;
  }

  /// Whether the target is [#HOST], [#BRIDGE] or [#NONE]: managers allocate nothing in these.
  public static boolean isLocal(String target) {
    return target.equals(HOST) || target.equals(BRIDGE) || target.equals(NONE);
  }

  /// Whether the tasks of a valid spec use the [#HOST] network, by name or by default.
  public static boolean isOnHost(TaskSpec spec) {
    return spec.getNetworksCount() == 0
        ? RuntimeKind.of(spec).defaultNetwork().equals(HOST)
        : joins(spec, HOST);
  }

  /// Whether the tasks of a valid spec use the [#BRIDGE] network, by name or by default.
  public static boolean isOnBridge(TaskSpec spec) {
    return spec.getNetworksCount() == 0
        ? RuntimeKind.of(spec).defaultNetwork().equals(BRIDGE)
        : joins(spec, BRIDGE);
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

  /// The MAC address that follows from an IPv4 address, so that no ARP cache is ever stale.
  public static String mac(String ipv4) {
    var address =
        NumericAddress.parse(bare(ipv4))
            .orElseThrow(() -> new IllegalArgumentException("invalid address \"" + ipv4 + "\""));
    return "02:42:" + HexFormat.ofDelimiter(":").formatHex(address.getAddress(), 0, 4);
  }

  /// Whether a member of a network may have this name or alias.
  public static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  /// The default hostname of a task or container, by which its networks know it too.
  public static String shortId(String id) {
    return id.substring(0, Math.min(id.length(), SHORT_ID_CHARS)).toLowerCase(Locale.ROOT);
  }

  /// Whether the managers have room to answer all these requests of one node.
  public static boolean canAnswer(List<ContainerNetwork> requests) {
    return requests.stream().mapToLong(each -> each.getSerializedSize() + ANSWER_BYTES).sum()
        < CONTAINER_BYTES_PER_NODE;
  }
}
