package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.alreadyExists;
import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.net.Cidr;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.network.HostNetworks;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Subnet;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Validates the creation and removal of networks, and gives a new one its subnets and VXLAN id.
/// The state refuses two networks that were given the same; the later one is then admitted again.
final class NetworkAdmission implements KindRules<Network> {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,127}");
  private static final Set<String> OPTIONS = Set.of(Networks.ENCRYPTED_OPTION, Networks.MTU_OPTION);
  private static final int SPEC_BYTES = 16 << 10;
  private static final int VNI_MIN = NetworkCatalog.INGRESS_VNI + 1;
  private static final int VNI_COUNT = (1 << 24) - VNI_MIN;

  /// Leaves tasks the 576 bytes that IPv4 expects, after the headers of VXLAN and WireGuard.
  private static final int MTU_MIN = 750;

  private static final int MTU_MAX = 65_535;

  @Override
  public Kind<Network> kind() {
    return Kinds.NETWORK;
  }

  @Override
  public AdmissionResult create(ClusterState state, Network asked, String id) throws Rejection {
    var spec = asked.getSpec();
    check(spec);
    checkName(state, spec);
    UnsupportedNetworkOptions.check(state, spec);
    var isLan = Lans.isLan(spec);
    if (spec.getIngress() && !isLan) {
      checkIngress(state, spec);
    }
    if (Networks.isEncrypted(spec) && !isLan) {
      checkEncryption(state, spec);
    }
    var network = Network.newBuilder().setId(id).setSpec(spec).setVni(vni(state, id));
    network.getSpecBuilder().setDriver(isLan ? spec.getDriver() : Networks.OVERLAY).clearIpam();
    addSubnets(state, spec, network);
    var created = network.build();
    var warnings = warnings(spec);
    if (isLan) {
      LanRules.check(state, created);
      warnings.addAll(LanRules.warnings(state, created.getSpec()));
    } else {
      coveredNodes(state, created).forEach(warnings::add);
    }
    return AdmissionResult.of(id, ChangeSets.create(Kinds.NETWORK, created)).with(warnings);
  }

  private static List<String> warnings(NetworkSpec spec) {
    var warnings = new ArrayList<String>();
    Predicate<String> isOption = Lans.isLan(spec) ? LanRules::isOption : OPTIONS::contains;
    Stream.concat(
            spec.getOptionsMap().keySet().stream().filter(isOption.negate()),
            spec.getIpam().getOptionsMap().keySet().stream())
        .forEach(key -> warnings.add("the option " + key + " has no effect"));
    var addressed =
        spec.getIpam().getConfigList().stream().anyMatch(each -> !each.getSubnet().isEmpty());
    if (spec.getIngress() && (addressed || spec.getEnableIpv6())) {
      warnings.add(
          "the subnet of an ingress network is only reserved: the routing mesh gives no task or"
              + " service an address in it, so it can neither run out nor collide with your"
              + " routes");
    }
    return warnings;
  }

  /// A warning for each subnet that contains a node's address or hides its network. No task has an
  /// address in `ingress`.
  private static Stream<String> coveredNodes(ClusterState state, Network network) {
    var hosts = new HostNetworks(state);
    var advice = ": choose another one with --subnet, or with ipam in a Compose file";
    return network.getSubnetsList().stream()
        .filter(_ -> !network.getSpec().getIngress())
        .map(IpamConfig::getSubnet)
        .flatMap(subnet ->
            coveredNode(state, subnet)
                .or(() -> hosts.hiddenBy(subnet).map(text -> text + advice))
                .stream());
  }

  private static Optional<String> coveredNode(ClusterState state, String subnet) {
    var range = Cidr.parse(subnet);
    return state.nodes().values().stream()
        .filter(node -> NetworkCatalog.addresses(node).anyMatch(range::contains))
        .map(NodeNames::of)
        .min(Comparator.naturalOrder())
        .map(node ->
            ("subnet %s contains the address of node %s, and tasks in this network can't"
                    + " connect to machines in that subnet: choose another subnet, or leave it"
                    + " out to get a free one")
                .formatted(subnet, node));
  }

  @Override
  public AdmissionResult remove(ClusterState state, String ref) throws Rejection {
    var network = ObjectLookup.network(state, ref);
    var id = network.getId();
    if (Networks.isLocal(id)) {
      throw precondition("%s is a pre-defined network and cannot be removed", id);
    }
    var user = NetworkCatalog.user(state, network);
    if (user != null) {
      throw precondition("network %s is in use by %s", network.getSpec().getName(), user);
    }
    return AdmissionResult.of(
        id,
        id.equals(NetworkCatalog.INGRESS)
            ? ChangeSets.update(
                ObjectLookup.cluster(state).toBuilder().setIngressRemoved(true).build())
            : ChangeSets.update(Kinds.NETWORK, network.toBuilder().setPendingDelete(true).build()));
  }

  private static void check(NetworkSpec spec) throws Rejection {
    if (spec.getSerializedSize() > SPEC_BYTES) {
      throw exhausted(
          "the network's spec of %d bytes exceeds the limit of %d",
          spec.getSerializedSize(), SPEC_BYTES);
    }
    SpecLimits.checkLabels("network", spec.getLabelsMap());
    if (!Set.of("", Networks.OVERLAY).contains(spec.getDriver()) && !Lans.isLan(spec)) {
      throw invalid(
          "network driver '%s' is not supported: use --driver overlay, with --attachable for"
              + " one-off containers, or macvlan or lan-bridge for addresses on the nodes' LAN",
          spec.getDriver());
    }
    if (!Set.of("", "default").contains(spec.getIpam().getDriver())) {
      throw invalid("IPAM driver '%s' is not supported: leave it out", spec.getIpam().getDriver());
    }
    var mtu = spec.getOptionsMap().get(Networks.MTU_OPTION);
    if (mtu != null
        && (!mtu.matches("[0-9]{1,5}")
            || Networks.mtu(spec) < MTU_MIN
            || Networks.mtu(spec) > MTU_MAX)) {
      throw invalid("invalid MTU '%s': use a number from %d to %d", mtu, MTU_MIN, MTU_MAX);
    }
  }

  private static void checkName(ClusterState state, NetworkSpec spec) throws Rejection {
    var name = spec.getName();
    if (!NAME.matcher(name).matches()) {
      throw invalid(
          "invalid network name '%s': use 1 to 128 of a-z, A-Z, 0-9, '-', '_' and '.', beginning"
              + " with a letter or digit",
          name);
    }
    if (name.equals("default")) {
      throw invalid("the network name 'default' is reserved: use another one");
    }
    if (NetworkCatalog.all(state).stream()
        .anyMatch(each -> each.getSpec().getName().equalsIgnoreCase(name))) {
      throw alreadyExists("network with name %s already exists", name);
    }
  }

  private static void checkIngress(ClusterState state, NetworkSpec spec) throws Rejection {
    var present = NetworkCatalog.ingress(state);
    if (present != null) {
      throw alreadyExists(
          "ingress network (%s) is already present: remove it first", present.getSpec().getName());
    }
    if (spec.getAttachable() || spec.getInternal() || Networks.isEncrypted(spec)) {
      throw invalid("an ingress network cannot be attachable, internal or encrypted");
    }
  }

  private static void checkEncryption(ClusterState state, NetworkSpec spec) throws Rejection {
    for (var node : state.nodes().values()) {
      var lack = Networks.lack(node.getDescription(), Networks.ENCRYPTION_CAPABILITY);
      if (lack != null && !NodeStates.isDown(node)) {
        throw precondition(
            "network %s cannot be encrypted on node %s: %s",
            spec.getName(), NodeNames.of(node), lack);
      }
    }
  }

  /// Derived from the id instead of counted: a node that is cut off may still use the VXLAN id of a
  /// network that was just removed.
  private static int vni(ClusterState state, String id) {
    for (var hash = id.hashCode(); ; hash++) {
      var vni = VNI_MIN + Math.floorMod(hash, VNI_COUNT);
      if (!state.claims().containsKey(UniqueClaims.vni(vni))) {
        return vni;
      }
    }
  }

  private static void addSubnets(ClusterState state, NetworkSpec spec, Network.Builder network)
      throws Rejection {
    var ipv4 = new ArrayList<Subnet>();
    var ipv6 = new ArrayList<Subnet>();
    for (var config : spec.getIpam().getConfigList()) {
      if (config.equals(IpamConfig.getDefaultInstance())) {
        continue;
      }
      var subnet = subnet(config);
      var family = subnet.cidr().isIpv4() ? ipv4 : ipv6;
      if (family.stream().map(Subnet::cidr).anyMatch(subnet.cidr()::overlaps)) {
        throw invalid("subnet %s overlaps another subnet of the network", config.getSubnet());
      }
      family.add(subnet);
      network.getSpecBuilder().getIpamBuilder().addConfig(subnet.config());
    }
    // Only the user knows the subnets of a LAN.
    var choosesSubnets = !Lans.isLan(spec);
    if (ipv4.isEmpty() && choosesSubnets) {
      ipv4.add(subnet(fromPool(state)));
    }
    if (ipv6.isEmpty() && spec.getEnableIpv6() && choosesSubnets) {
      // A unique local range (RFC 4193).
      var vni = network.getVni();
      ipv6.add(subnet("fd53:4b4e:%x:%x::/64".formatted(vni >> 16, vni & 0xFFFF)));
    }
    Stream.concat(ipv4.stream(), ipv6.stream()).forEach(each -> network.addSubnets(each.config()));
    network.getSpecBuilder().setEnableIpv6(!ipv6.isEmpty() || spec.getEnableIpv6());
  }

  private static Subnet subnet(String cidr) throws Rejection {
    return subnet(IpamConfig.newBuilder().setSubnet(cidr).build());
  }

  private static Subnet subnet(IpamConfig config) throws Rejection {
    try {
      return new Subnet(config);
    } catch (IllegalArgumentException wrong) {
      throw invalid("%s", String.valueOf(wrong.getMessage()));
    }
  }

  /// Skips subnets with a node's address or network: tasks in them could not reach those.
  private static String fromPool(ClusterState state) throws Rejection {
    var used = new ArrayList<Cidr>();
    Stream.concat(
            NetworkCatalog.all(state).stream().filter(NetworkCatalog::isPredefined),
            state.objects(Kinds.NETWORK).values().stream())
        .flatMap(network -> network.getSubnetsList().stream())
        .forEach(subnet -> used.add(Cidr.parse(subnet.getSubnet())));
    state.nodes().values().stream()
        .flatMap(NetworkCatalog::addresses)
        .forEach(address -> used.add(new Cidr(address, Integer.SIZE)));
    var pools = NetworkCatalog.pools(state);
    var size = NetworkCatalog.subnetSize(state);
    var free = new HostNetworks(state).firstFree(pools, size, used);
    if (free == null) {
      throw exhausted(
          "the address pools %s have no free /%d subnet: remove a network, or name a --subnet",
          pools, size);
    }
    return free.toString();
  }
}
