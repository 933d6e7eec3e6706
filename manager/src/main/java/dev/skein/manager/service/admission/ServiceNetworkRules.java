package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.net.Cidr;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.network.FixedAddresses;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Set;

/// Validates the networks that a service joins.
final class ServiceNetworkRules {
  private static final int NETWORKS_MAX = 64;
  private static final int ALIASES_MAX = 64;

  private ServiceNetworkRules() {}

  /// Returns the spec with its networks named by their ids.
  static ServiceSpec resolved(ClusterState state, ServiceSpec spec) throws Rejection {
    if (NetworkCatalog.needsIngress(spec) && NetworkCatalog.ingress(state) == null) {
      throw precondition(
          "service needs ingress network, but no ingress network is present: create one with"
              + " --ingress");
    }
    checkPorts(spec);
    SharedNamespaceRules.check(state, spec);
    SpecLimits.checkCount(spec.getAliasesCount(), "aliases", ALIASES_MAX);
    var count = spec.getTaskTemplate().getNetworksCount();
    if (count == 0) {
      return spec;
    }
    SpecLimits.checkCount(count, "networks", NETWORKS_MAX);
    var resolved = spec.toBuilder();
    var joined = new ArrayList<Network>();
    for (var config : resolved.getTaskTemplateBuilder().getNetworksBuilderList()) {
      var network = ObjectLookup.network(state, config.getTarget());
      check(config.build(), network, count);
      for (var other : joined) {
        checkBeside(network, other);
      }
      resolveLan(spec.getTaskTemplate(), config, network);
      checkAddresses(state, spec, config.build(), network);
      joined.add(network);
      config.setTarget(network.getId()).setEncrypted(Networks.isEncrypted(network.getSpec()));
    }
    return resolved.build();
  }

  /// Spells the MAC address as it is stored, and copies what the scheduler needs of a LAN network.
  private static void resolveLan(
      TaskSpec task, NetworkAttachmentConfig.Builder config, Network network) throws Rejection {
    if (!config.getMacAddress().isEmpty()) {
      Rejection.validate(() -> config.setMacAddress(Lans.mac(config.getMacAddress())));
    }
    config.clearLan();
    var spec = network.getSpec();
    if (Lans.isLan(spec)) {
      if (network.getSubnetsCount() == 0 && !Vms.isVm(task)) {
        throw invalid(Lans.NO_SUBNET, spec.getName());
      }
      var lan = config.getLanBuilder().setName(spec.getName()).setDriver(spec.getDriver());
      spec.getOptionsMap().keySet().stream()
          .filter(Lans::isParentOption)
          .sorted()
          .forEach(key -> lan.putOptions(key, spec.getOptionsOrThrow(key)));
    }
  }

  /// Only the kernel's mesh carries SCTP, and only to tasks with a network namespace. A task
  /// without one listens wherever it likes.
  private static void checkPorts(ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    for (var port : spec.getEndpointSpec().getPortsList()) {
      if (Ports.address(port).filter(address -> !address.isAnyLocalAddress()).isPresent()
          && isOnHost(task)) {
        throw invalid(
            "port %d can't be confined to %s for tasks on the network host: use another network,"
                + " such as bridge",
            port.getTargetPort(), port.getHostAddr());
      }
      if (port.getProtocol() == Protocol.PROTOCOL_SCTP
          && !ServicePorts.isHostMode(port)
          && isOnHost(task)) {
        throw invalid(
            "the routing mesh can't carry port %d/sctp to tasks on the network host: use another"
                + " network, such as bridge, or mode=host",
            port.getTargetPort());
      }
    }
  }

  private static void check(NetworkAttachmentConfig config, Network network, int count)
      throws Rejection {
    var name = network.getSpec().getName();
    if (network.getSpec().getIngress()) {
      throw invalid(
          "a service cannot be attached to the ingress network %s: publish a port instead", name);
    }
    if (count > 1 && (name.equals(Networks.HOST) || name.equals(Networks.NONE))) {
      throw invalid("network %s cannot be combined with other networks", name);
    }
    if (config.getAliasesCount() > 0 && Networks.isLocal(name)) {
      throw invalid("network %s has no aliases: only overlay networks do", name);
    }
    SpecLimits.checkCount(config.getAliasesCount(), "aliases", ALIASES_MAX);
  }

  /// The services of a stack may swap their addresses, so its deployment checks their clashes.
  private static void checkAddresses(
      ClusterState state, ServiceSpec spec, NetworkAttachmentConfig config, Network network)
      throws Rejection {
    if (FixedAddresses.of(config).isEmpty()) {
      return;
    }
    var objection = FixedAddresses.objection(state, spec, config, network);
    if (objection == null) {
      var stack = state.byName(Kinds.STACK, Stacks.owner(spec));
      var yielding =
          stack == null
              ? Set.<String>of()
              : Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName()).keySet();
      objection = FixedAddresses.clash(state, spec, config, yielding);
    }
    if (objection != null) {
      throw invalid(
          "service %s has a fixed address in network %s, but %s",
          spec.getName(), network.getSpec().getName(), objection);
    }
  }

  private static void checkBeside(Network network, Network other) throws Rejection {
    var name = network.getSpec().getName();
    if (network.getId().equals(other.getId())) {
      throw invalid("the service is already attached to network %s", name);
    }
    for (var mine : network.getSubnetsList()) {
      for (var theirs : other.getSubnetsList()) {
        if (Cidr.parse(mine.getSubnet()).overlaps(Cidr.parse(theirs.getSubnet()))) {
          throw invalid(
              "networks %s (%s) and %s (%s) overlap: a task can be in only one of them",
              other.getSpec().getName(), theirs.getSubnet(), name, mine.getSubnet());
        }
      }
    }
  }

  private static boolean isOnHost(TaskSpec task) throws Rejection {
    return task.getNetworksCount() == 0
        ? TaskSpecRules.runtime(task).defaultNetwork().equals(Networks.HOST)
        : Networks.joins(task, Networks.HOST);
  }
}
