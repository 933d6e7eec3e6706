package dev.skein.manager.stack;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.network.FixedAddresses;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Lans;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Checks that the cluster can give the services of a deployment their fixed addresses.
final class FixedAddressRequests {
  private final ClusterState state;
  private final DeployStackRequest request;
  private final Set<String> yielding = new HashSet<>();
  private final Set<String> granted = new HashSet<>();

  FixedAddressRequests(ClusterState state, DeployStackRequest request) {
    this.state = state;
    this.request = request;
    if (request.getPrune()) {
      yielding.addAll(Stacks.members(state, Kinds.SERVICE, request.getName()).keySet());
    }
    request.getContent().getServicesList().stream()
        .map(each -> each.getSpec().getName())
        .filter(name -> request.getOnlyCount() == 0 || request.getOnlyList().contains(name))
        .forEach(yielding::add);
  }

  /// Reports the addresses that a service can't have, and returns its spec without them, so that
  /// they cause no second error. Call this once for each service.
  ServiceSpec granted(ServiceSpec spec, StackErrors errors) {
    var kept = spec.toBuilder();
    var configs = kept.getTaskTemplateBuilder().getNetworksBuilderList();
    keepMacsOfLans(configs, error -> errors.add("service " + spec.getName(), error));
    for (var config : configs) {
      var addresses = FixedAddresses.of(config.build());
      var network = network(config.getTarget());
      var objection = addresses.isEmpty() ? null : objection(spec, config.build(), network);
      if (objection == null) {
        continue;
      }
      var asked = SpecDiff.shortened(String.join(" and ", addresses), 100);
      errors.add(
          "service " + spec.getName(),
          "it can't have %s in network %s: %s; change that, or remove the address"
              .formatted(asked, config.getTarget(), objection));
      config.clearIpv4Address().clearIpv6Address().clearMacAddress();
    }
    return kept.build();
  }

  /// A client does not know the drivers of external networks, so it names a service's MAC address
  /// in each of them. The first LAN network gets it.
  private void keepMacsOfLans(
      List<NetworkAttachmentConfig.Builder> configs, Consumer<String> refuse) {
    var used = new HashSet<String>();
    var dropped = new HashSet<String>();
    for (var config : configs) {
      // As admission stores it, or each deployment would see a change.
      var mac = LetterCase.lower(config.getMacAddress()).replace('-', ':');
      config.setMacAddress(mac);
      if (!mac.isEmpty() && !(Lans.isLan(network(config.getTarget()).getSpec()) && used.add(mac))) {
        dropped.add(mac);
        config.clearMacAddress();
      }
    }
    if (!used.containsAll(dropped)) {
      refuse.accept("mac_address needs a LAN network: join a macvlan network, or leave it out");
    }
  }

  private @Nullable String objection(
      ServiceSpec spec, NetworkAttachmentConfig config, Network network) {
    var objection = FixedAddresses.objection(state, spec, config, network);
    if (objection == null) {
      objection = FixedAddresses.clash(state, spec, config, yielding);
    }
    if (objection != null) {
      return objection;
    }
    for (var address : FixedAddresses.of(config)) {
      var whole = FixedAddresses.in(network.getSubnetsList(), address);
      if (!granted.add(config.getTarget() + " " + (whole == null ? address : whole))) {
        return address + " is the fixed address of another service";
      }
    }
    return null;
  }

  /// The network as it is, or as the deployment will create it.
  private Network network(String name) {
    var present = NetworkCatalog.matching(state, name);
    var coming = Network.newBuilder();
    request.getContent().getNetworksList().stream()
        .filter(each -> each.getName().equals(name))
        .forEach(each -> coming.setSpec(each).addAllSubnets(each.getIpam().getConfigList()));
    return present.isEmpty() ? coming.build() : present.getFirst();
  }
}
