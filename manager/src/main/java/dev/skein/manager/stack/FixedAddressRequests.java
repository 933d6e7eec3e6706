package dev.skein.manager.stack;

import dev.skein.manager.network.FixedAddresses;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides which fixed addresses of a deployment's services the cluster can give. The others cause
/// a warning instead of an error, because files with them have always deployed.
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

  /// Returns the spec without the addresses that it can't have. Call this once for each service.
  ServiceSpec granted(ServiceSpec spec, List<String> warnings) {
    var kept = spec.toBuilder();
    for (var config : kept.getTaskTemplateBuilder().getNetworksBuilderList()) {
      var addresses = FixedAddresses.of(config.build());
      var objection = addresses.isEmpty() ? null : objection(spec, config.build());
      if (objection != null) {
        warnings.add(
            "service %s: it does not get %s in network %s, and the cluster chooses its address: %s"
                .formatted(
                    spec.getName(),
                    SpecDiff.shortened(String.join(" and ", addresses), 100),
                    config.getTarget(),
                    objection));
        config.clearIpv4Address().clearIpv6Address();
      }
    }
    return kept.build();
  }

  private @Nullable String objection(ServiceSpec spec, NetworkAttachmentConfig config) {
    var subnets = subnets(config.getTarget());
    var objection = FixedAddresses.objection(spec, config, subnets);
    if (objection == null) {
      objection = FixedAddresses.clash(state, spec, config, yielding);
    }
    if (objection != null) {
      return objection;
    }
    for (var address : FixedAddresses.of(config)) {
      if (!granted.add(config.getTarget() + " " + FixedAddresses.in(subnets, address))) {
        return address + " is the fixed address of another service";
      }
    }
    return null;
  }

  private List<IpamConfig> subnets(String network) {
    var present = NetworkCatalog.matching(state, network);
    return present.isEmpty()
        ? request.getContent().getNetworksList().stream()
            .filter(each -> each.getName().equals(network))
            .flatMap(each -> each.getIpam().getConfigList().stream())
            .toList()
        : present.getFirst().getSubnetsList();
  }
}
