package dev.skein.manager.plan.allocate;

import dev.skein.manager.network.FixedAddresses;
import dev.skein.manager.service.state.SlotIdentities;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Subnet;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.SlotIdentity;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.UniqueClaims;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Finds free addresses in networks. The state says which are taken. Lives for one planning call.
final class AddressAllocator {
  private final ClusterState state;
  private final Map<Range, Integer> cursors;
  private final Map<IpamConfig, Subnet> subnets = new HashMap<>();
  private final Set<String> given = new HashSet<>();
  private @Nullable Set<String> reserved;
  private @Nullable Set<String> keptBySlots;

  /// One subnet of a network.
  record Range(String networkId, String subnet) {}

  /// Thrown when a network has no address to give. The message is for the user.
  static final class Unavailable extends Exception {
    private static final long serialVersionUID = 1L;

    Unavailable(String reason) {
      super(reason);
    }

    String reason() {
      return String.valueOf(getMessage());
    }
  }

  /// @param cursors where each search goes on; kept between calls, so that a freed address is
  ///   reused as late as possible: caches may still have it
  AddressAllocator(ClusterState state, Map<Range, Integer> cursors) {
    this.state = state;
    this.cursors = cursors;
  }

  /// Takes addresses in all of these networks, or in none.
  List<NetworkAttachment> take(List<String> networkIds) throws Unavailable {
    return take(networkIds, TaskSpec.getDefaultInstance());
  }

  /// Takes addresses for a task, which gets the fixed addresses of its spec.
  List<NetworkAttachment> take(List<String> networkIds, TaskSpec spec) throws Unavailable {
    return take(networkIds, spec, SlotIdentity.getDefaultInstance());
  }

  /// Takes addresses for a task, which gets those of its slot where they are free.
  List<NetworkAttachment> take(List<String> networkIds, TaskSpec spec, SlotIdentity slot)
      throws Unavailable {
    var attachments = new ArrayList<NetworkAttachment>();
    for (var id : networkIds) {
      var network = state.objects(Kinds.NETWORK).get(id);
      if (network == null || network.getPendingDelete()) {
        throw new Unavailable(
            "network %s was removed: update the service with --network-rm".formatted(id));
      }
      var attachment = NetworkAttachment.newBuilder().setNetworkId(id);
      var config = config(spec, id);
      if (!config.getMacAddress().isEmpty()) {
        attachment.setMacAddress(untaken(network, config.getMacAddress()));
      }
      var kept = inheritable(slot, spec, id);
      attachment.addAllAddresses(kept);
      if (kept.isEmpty() && (!Lans.isLan(network.getSpec()) || !Vms.isVm(spec))) {
        for (var family : families(network)) {
          var isIpv4 = family.getFirst().cidr().isIpv4();
          var asked = isIpv4 ? config.getIpv4Address() : config.getIpv6Address();
          var fixed = asked.isEmpty() ? null : FixedAddresses.in(network.getSubnetsList(), asked);
          attachment.addAddresses(fixed == null ? free(network, family) : untaken(network, fixed));
        }
      }
      attachments.add(attachment.build());
    }
    for (var attachment : attachments) {
      attachment
          .getAddressesList()
          .forEach(each -> given.add(UniqueClaims.in(attachment.getNetworkId(), each)));
      if (!attachment.getMacAddress().isEmpty()) {
        given.add(UniqueClaims.in(attachment.getNetworkId(), attachment.getMacAddress()));
      }
    }
    return attachments;
  }

  /// Returns a task's attachments with the addresses of its slot where those are free.
  List<NetworkAttachment> trade(List<NetworkAttachment> own, TaskSpec spec, SlotIdentity slot) {
    var traded = new ArrayList<NetworkAttachment>();
    for (var attachment : own) {
      var kept = inheritable(slot, spec, attachment.getNetworkId());
      kept.forEach(each -> given.add(UniqueClaims.in(attachment.getNetworkId(), each)));
      traded.add(
          kept.isEmpty()
              ? attachment
              : attachment.toBuilder().clearAddresses().addAllAddresses(kept).build());
    }
    return traded;
  }

  /// Returns the slot's addresses in a network if all are free, and the spec asks for no others.
  private List<String> inheritable(SlotIdentity slot, TaskSpec spec, String networkId) {
    var kept = SlotIdentities.addresses(slot, networkId);
    var config = config(spec, networkId);
    return config.getIpv4Address().isEmpty()
            && config.getIpv6Address().isEmpty()
            && kept.stream().allMatch(each -> isFree(UniqueClaims.in(networkId, each)))
        ? kept
        : List.of();
  }

  private static NetworkAttachmentConfig config(TaskSpec spec, String networkId) {
    return spec.getNetworksList().stream()
        .filter(each -> each.getTarget().equals(networkId))
        .findFirst()
        .orElse(NetworkAttachmentConfig.getDefaultInstance());
  }

  /// Returns a fixed address, if nothing else has it.
  private String untaken(Network network, String address) throws Unavailable {
    var claim = UniqueClaims.in(network.getId(), address);
    if (isTaken(claim)) {
      throw new Unavailable(
          "its fixed address %s in network %s is still in use by %s"
              .formatted(Networks.bare(address), network.getSpec().getName(), holder(claim)));
    }
    return address;
  }

  private String holder(String claim) {
    var id = state.claims().get(claim);
    return id != null && state.task(id) != null ? "task " + id : "a container or a virtual IP";
  }

  /// A network's IPv4 subnets, and then its IPv6 subnets if it has any.
  private Collection<List<Subnet>> families(Network network) {
    var families = new LinkedHashMap<Boolean, List<Subnet>>();
    for (var config : network.getSubnetsList()) {
      var subnet = subnets.computeIfAbsent(config, Subnet::new);
      families.computeIfAbsent(subnet.cidr().isIpv4(), _ -> new ArrayList<>()).add(subnet);
    }
    return families.values();
  }

  /// How many more members the network has room for, but no more than `enough`.
  long countFree(Network network, long enough) {
    var count = enough;
    for (var family : families(network)) {
      count =
          family.stream()
              .flatMap(subnet -> IntStream.range(0, subnet.size()).mapToObj(subnet::address))
              .filter(
                  address -> address != null && isFree(UniqueClaims.in(network.getId(), address)))
              .limit(count)
              .count();
    }
    return count;
  }

  private String free(Network network, List<Subnet> family) throws Unavailable {
    // A slot without a task gives up its address only if there is no other.
    for (var spared : List.of(keptBySlots(), Set.<String>of())) {
      for (var subnet : family) {
        var address = free(network, subnet, spared);
        if (address != null) {
          return address;
        }
      }
    }
    var ranges = String.join(", ", family.stream().map(Subnet::toString).toList());
    throw new Unavailable(
        "network %s has no free address in %s: run fewer tasks in it, or use a larger subnet"
            .formatted(network.getSpec().getName(), ranges));
  }

  private @Nullable String free(Network network, Subnet subnet, Set<String> spared) {
    var range = new Range(network.getId(), subnet.config().getSubnet());
    int start = cursors.getOrDefault(range, 0);
    for (var step = 0; step < subnet.size(); step++) {
      var offset = (start + step) % subnet.size();
      var address = subnet.address(offset);
      var claim = address == null ? null : UniqueClaims.in(network.getId(), address);
      if (claim != null && isFree(claim) && !spared.contains(claim)) {
        cursors.put(range, offset + 1);
        return address;
      }
    }
    return null;
  }

  private Set<String> keptBySlots() {
    if (keptBySlots == null) {
      keptBySlots =
          state.services().values().stream()
              .flatMap(service -> service.getIdentitiesList().stream())
              .flatMap(identity -> identity.getAttachmentsList().stream())
              .flatMap(each ->
                  each.getAddressesList().stream()
                      .map(address -> UniqueClaims.in(each.getNetworkId(), address)))
              .collect(Collectors.toSet());
    }
    return keptBySlots;
  }

  boolean isFree(String claim) {
    if (reserved == null) {
      reserved = FixedAddresses.reserved(state);
    }
    return !isTaken(claim) && !reserved.contains(claim);
  }

  private boolean isTaken(String claim) {
    return state.claims().containsKey(claim) || given.contains(claim);
  }

  /// Takes a claim that is not an address.
  void claim(String claim) {
    given.add(claim);
  }
}
