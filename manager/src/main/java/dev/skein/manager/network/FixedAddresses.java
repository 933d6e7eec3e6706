package dev.skein.manager.network;

import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Subnet;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import dev.skein.state.UniqueClaims;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The addresses that services ask for with `ipv4_address`, `ipv6_address` and `mac_address`. Pure.
public final class FixedAddresses {
  private FixedAddresses() {}

  /// The addresses as they are written, without prefix length.
  public static List<String> of(NetworkAttachmentConfig config) {
    return Stream.of(config.getIpv4Address(), config.getIpv6Address(), config.getMacAddress())
        .filter(address -> !address.isEmpty())
        .toList();
  }

  /// Returns the address with its prefix length, or null if no subnet can give it to a task.
  public static @Nullable String in(List<IpamConfig> subnets, String address) {
    for (var config : subnets) {
      try {
        return new Subnet(config).fixed(address);
      } catch (IllegalArgumentException elsewhere) {
        // The next subnet may contain the address.
      }
    }
    return null;
  }

  /// Returns the [UniqueClaims] that are reserved for the nodes, and for the services which name
  /// them. A service that a deployment has yet to create counts too.
  public static Set<String> reserved(ClusterState state) {
    var reserved = new HashSet<String>();
    for (var network : state.objects(Kinds.NETWORK).values()) {
      ofNodes(state, network).forEach(each -> reserved.add(UniqueClaims.in(network.getId(), each)));
    }
    state.services().values().forEach(each -> reserved.addAll(claims(state, each.getSpec())));
    for (var stack : state.objects(Kinds.STACK).values()) {
      Stacks.definition(state, Stacks.latest(stack))
          .getServicesList()
          .forEach(each -> reserved.addAll(claims(state, each.getSpec())));
    }
    return reserved;
  }

  /// The addresses of a LAN network that the nodes have, with their prefix length.
  private static Stream<String> ofNodes(ClusterState state, Network network) {
    if (!Lans.isLan(network.getSpec())) {
      return Stream.empty();
    }
    var own = state.nodes().values().stream().flatMap(NetworkCatalog::addresses);
    var floating = Networks.bare(ClusterFloating.settings(state).getAddress());
    return Stream.concat(own.map(InetAddress::getHostAddress), Stream.of(floating))
        .flatMap(address -> Stream.ofNullable(in(network.getSubnetsList(), address)));
  }

  /// The claims to a service's fixed addresses, in the networks that exist.
  public static List<String> claims(ClusterState state, ServiceSpec spec) {
    return spec.getTaskTemplate().getNetworksList().stream()
        .flatMap(config -> of(config).stream().flatMap(each -> claim(state, config, each)))
        .toList();
  }

  private static Stream<String> claim(
      ClusterState state, NetworkAttachmentConfig config, String address) {
    var isMac = address.equals(config.getMacAddress());
    return NetworkCatalog.matching(state, config.getTarget()).stream()
        .flatMap(network ->
            Stream.ofNullable(isMac ? address : in(network.getSubnetsList(), address))
                .map(whole -> UniqueClaims.in(network.getId(), whole)));
  }

  /// Returns why the service can't have its addresses in one network, apart from clashes, or null.
  public static @Nullable String objection(
      ClusterState state, ServiceSpec spec, NetworkAttachmentConfig config, Network network) {
    var isLan = Lans.isLan(network.getSpec());
    var ips = of(config.toBuilder().clearMacAddress().build());
    if (!isLan && !config.getMacAddress().isEmpty()) {
      return "only a network of the driver macvlan or lan-bridge has fixed MAC addresses";
    }
    if (isLan && !ips.isEmpty() && Vms.isVm(spec.getTaskTemplate())) {
      return "a virtual machine sets its address on a LAN itself, or asks the LAN's DHCP server";
    }
    if (Mode.of(spec).isPerNode() || spec.hasAutoscale() || SharedVolumes.tasks(spec) > 1) {
      return "only a service with a single replica can have a fixed address";
    }
    if (Stream.of(spec.getUpdateConfig(), spec.getRollbackConfig())
        .anyMatch(each -> Defaults.updateOrder(each) == UpdateOrder.UPDATE_ORDER_START_FIRST)) {
      return "the order start-first would need the address for two tasks";
    }
    if (config.getIpv4Address().contains(":") || config.getIpv6Address().contains(".")) {
      return "the address is of the other IP version";
    }
    for (var address : ips) {
      var whole = in(network.getSubnetsList(), address);
      if (whole == null) {
        return address + " is not a usable address of the network's subnets";
      }
      if (ofNodes(state, network).anyMatch(whole::equals)) {
        return address + " is the address of a node";
      }
    }
    return null;
  }

  /// Returns who else has or asks for one of the addresses, or null if nobody does.
  ///
  /// @param yielding the names of the services whose fixed addresses don't count
  public static @Nullable String clash(
      ClusterState state, ServiceSpec spec, NetworkAttachmentConfig config, Set<String> yielding) {
    for (var address : of(config)) {
      for (var claim : claim(state, config, address).toList()) {
        for (var other : state.services().values()) {
          var name = other.getSpec().getName();
          if (!other.getPendingDelete()
              && !name.equals(spec.getName())
              && !yielding.contains(name)
              && claims(state, other.getSpec()).contains(claim)) {
            return address + " is the fixed address of another service";
          }
        }
        var holder = state.claims().get(claim);
        if (holder != null && !leaves(state, holder, claim, spec)) {
          return address + " is in use by another task, container or virtual IP";
        }
      }
    }
    return null;
  }

  /// Whether the holder of a claim gives it up, or is a task that this service replaces.
  private static boolean leaves(ClusterState state, String holder, String claim, ServiceSpec spec) {
    var task = state.task(holder);
    var service = state.service(task == null ? holder : task.getServiceId());
    return service != null
        && (service.getPendingDelete()
            || (task != null
                && (service.getSpec().getName().equals(spec.getName())
                    || !TaskStates.wantsToRun(task)
                    || claims(state, revision(service, task)).contains(claim))));
  }

  private static ServiceSpec revision(Service service, Task task) {
    var template = SpecRevisions.template(service, task.getSpecVersion());
    return service.getSpec().toBuilder().setTaskTemplate(template).build();
  }
}
