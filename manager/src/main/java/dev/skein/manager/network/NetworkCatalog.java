package dev.skein.manager.network;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Networks;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The networks that users see: the stored ones that are not being removed, and the predefined
/// ones, which follow from the cluster's settings. Pure functions of the state.
public final class NetworkCatalog {
  /// Name and id of the predefined network of the routing mesh.
  public static final String INGRESS = "ingress";

  /// The VXLAN id of the routing mesh; all others are greater.
  public static final int INGRESS_VNI = 4_096;

  private NetworkCatalog() {}

  public static List<Network> all(ClusterState state) {
    var cluster = state.clusterOrEmpty();
    var all = new ArrayList<Network>();
    Networks.LOCAL.forEach(
        each -> all.add(each.toBuilder().setCreatedAt(cluster.getCreatedAt()).build()));
    if (!cluster.getIngressRemoved()) {
      all.add(predefinedIngress(state));
    }
    for (var network : state.objects(Kinds.NETWORK).values()) {
      if (!network.getPendingDelete()) {
        all.add(network);
      }
    }
    return all;
  }

  /// Returns the network with this id, else the one with this name, else those with this id prefix.
  public static List<Network> matching(ClusterState state, String ref) {
    var stored = state.objects(Kinds.NETWORK).get(ref);
    stored = stored != null ? stored : state.byName(Kinds.NETWORK, ref);
    if (stored != null && !stored.getPendingDelete()) {
      return List.of(stored);
    }
    return all(state).stream()
        .filter(each ->
            isPredefined(each)
                ? each.getId().equals(ref)
                : !ref.isEmpty() && each.getId().startsWith(ref))
        .toList();
  }

  public static boolean isPredefined(Network network) {
    return Networks.isLocal(network.getId()) || network.getId().equals(INGRESS);
  }

  /// The network of the routing mesh; null if the user removed it.
  public static @Nullable Network ingress(ClusterState state) {
    return all(state).stream().filter(each -> each.getSpec().getIngress()).findAny().orElse(null);
  }

  /// Returns the predefined ingress network, which has the pool's first subnet, as in Docker.
  private static Network predefinedIngress(ClusterState state) {
    var subnet = new Cidr(pools(state).getFirst().network(), subnetSize(state));
    return Network.newBuilder()
        .setId(INGRESS)
        .setCreatedAt(state.clusterOrEmpty().getCreatedAt())
        .setSpec(
            NetworkSpec.newBuilder().setName(INGRESS).setDriver(Networks.OVERLAY).setIngress(true))
        .addSubnets(IpamConfig.newBuilder().setSubnet(subnet.toString()))
        .setVni(INGRESS_VNI)
        .build();
  }

  /// The ranges that subnets are taken from; never empty.
  public static List<Cidr> pools(ClusterState state) {
    List<String> pools = state.clusterOrEmpty().getDefaultAddrPoolList();
    return (pools.isEmpty() ? List.of(Defaults.ADDRESS_POOL) : pools)
        .stream().map(Cidr::parse).toList();
  }

  /// The prefix length of the pools' subnets.
  public static int subnetSize(ClusterState state) {
    var size = state.clusterOrEmpty().getSubnetSize();
    return size == 0 ? Defaults.SUBNET_SIZE : size;
  }

  public static int dataPathPort(ClusterState state) {
    var port = state.clusterOrEmpty().getDataPathPort();
    return port == 0 ? Defaults.DATA_PATH_PORT : port;
  }

  /// The node's own addresses, as far as the managers know them.
  public static Stream<InetAddress> addresses(Node node) {
    return Stream.of(node.getStatus().getAddr(), node.getDescription().getDataPathAddr())
        .flatMap(address -> NumericAddress.parse(address).stream());
  }

  /// Returns a user of the network, for example `service web`, or null if there is none. Tasks that
  /// are stopping don't count: the network's removal waits for them.
  public static @Nullable String user(ClusterState state, Network network) {
    for (var service : state.services().values()) {
      var spec = service.getSpec();
      var uses =
          network.getSpec().getIngress()
              ? needsIngress(spec)
              : Networks.joins(spec.getTaskTemplate(), network.getId());
      if (uses && !service.getPendingDelete()) {
        return "service " + spec.getName();
      }
    }
    for (var holder : holders(state, network.getId())) {
      var node = state.node(holder);
      if (node != null && !NodeStates.isDown(node)) {
        return "a container on node " + NodeNames.of(node);
      }
      var task = state.task(holder);
      var service =
          task == null || !TaskStates.wantsToRun(task) ? null : state.service(task.getServiceId());
      if (service != null && !service.getPendingDelete()) {
        return "task %s of service %s".formatted(holder, service.getSpec().getName());
      }
    }
    return null;
  }

  /// Whether the service publishes a port through the routing mesh.
  public static boolean needsIngress(ServiceSpec spec) {
    return !spec.getEndpointSpec().getPortsList().stream().allMatch(ServicePorts::isHostMode);
  }

  /// The ids of the services, tasks and nodes that hold addresses in a network, with repetitions.
  public static Collection<String> holders(ClusterState state, String networkId) {
    return state.claims().valuesWithPrefix(UniqueClaims.in(networkId, ""));
  }
}
