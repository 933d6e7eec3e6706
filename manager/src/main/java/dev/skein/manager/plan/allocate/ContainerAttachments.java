package dev.skein.manager.plan.allocate;

import dev.skein.manager.network.NetworkCatalog;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import dev.skein.state.UniqueClaims;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Answers the one-off containers of a node that ask to join networks.
final class ContainerAttachments {
  private static final int NAMES_MAX = 16;

  private final Node node;
  private final ClusterState state;
  private final AddressAllocator addresses;

  /// How many more addresses the node may take, by network.
  private final Map<String, Long> shares = new HashMap<>();

  private ContainerAttachments(Node node, ClusterState state, AddressAllocator addresses) {
    this.node = node;
    this.state = state;
    this.addresses = addresses;
  }

  /// One answer for each request of the node, while there is room. Earlier answers stay as they
  /// are.
  static List<ContainerAttachment> of(Node node, ClusterState state, AddressAllocator addresses) {
    var earlier = new HashMap<ContainerNetwork, ContainerAttachment>();
    node.getContainerAttachmentsList().forEach(each -> earlier.put(each.getRequest(), each));
    var requests = node.getDescription().getContainerNetworksList();
    var kept = requests.stream().map(earlier::get).filter(Objects::nonNull).toList();
    if (kept.size() < earlier.size()) {
      // New requests wait for the next round: they may need what this one frees.
      return kept;
    }
    var round = new ContainerAttachments(node, state, addresses);
    var answers = new ArrayList<ContainerAttachment>();
    var bytes = kept.stream().mapToInt(ContainerAttachment::getSerializedSize).sum();
    for (var request : requests) {
      var answer = earlier.get(request);
      if (answer != null) {
        answers.add(answer);
      } else if (bytes + request.getSerializedSize() < Networks.CONTAINER_BYTES_PER_NODE) {
        answers.add(round.answer(request));
        bytes += answers.getLast().getSerializedSize();
      }
    }
    return answers;
  }

  private ContainerAttachment answer(ContainerNetwork request) {
    var answer = ContainerAttachment.newBuilder().setRequest(request);
    try {
      var network = network(request);
      var id = network.getId();
      var claim = UniqueClaims.in(id, request.getContainerId());
      if (!addresses.isFree(claim)) {
        throw new AddressAllocator.Unavailable(
            "the container is already in network " + request.getTarget());
      }
      takeShare(network);
      answer.setAttachment(addresses.take(List.of(id)).getFirst());
      addresses.claim(claim);
    } catch (AddressAllocator.Unavailable unavailable) {
      answer.setRefusal(unavailable.reason());
    }
    return answer.build();
  }

  /// A worker gets an address only while it has fewer than remain free, so it can't use them up. A
  /// manager could do that with a service anyway.
  private void takeShare(Network network) throws AddressAllocator.Unavailable {
    if (node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER) {
      return;
    }
    long share = shares.computeIfAbsent(network.getId(), _ -> share(network));
    if (share <= 0) {
      throw new AddressAllocator.Unavailable(
          "network %s has too few free addresses: a worker's one-off containers get at most half of them; use a larger subnet"
              .formatted(network.getSpec().getName()));
    }
    shares.put(network.getId(), share - 1);
  }

  private long share(Network network) {
    var held =
        node.getContainerAttachmentsList().stream()
            .filter(each -> each.getAttachment().getNetworkId().equals(network.getId()))
            .count();
    var enough = 2 * node.getDescription().getContainerNetworksCount();
    return Math.ceilDiv(addresses.countFree(network, enough) - held, 2);
  }

  private Network network(ContainerNetwork request) throws AddressAllocator.Unavailable {
    if (request.getNamesCount() > NAMES_MAX
        || !request.getNamesList().stream().allMatch(Networks::isName)) {
      throw new AddressAllocator.Unavailable(
          "a container may have %d names in a network, of letters, digits, '-', '_' and '.'"
              .formatted(NAMES_MAX));
    }
    var found = NetworkCatalog.matching(state, request.getTarget());
    if (found.size() != 1) {
      throw new AddressAllocator.Unavailable(
          "network " + request.getTarget() + (found.isEmpty() ? " not found" : " is ambiguous"));
    }
    var spec = found.getFirst().getSpec();
    if (!spec.getAttachable()) {
      throw new AddressAllocator.Unavailable(
          "network %s is not manually attachable: create it with --attachable"
              .formatted(spec.getName()));
    }
    var needed =
        Networks.isEncrypted(spec) ? Networks.ENCRYPTION_CAPABILITY : Networks.OVERLAY_CAPABILITY;
    if (Networks.lack(node.getDescription(), needed) != null) {
      throw new AddressAllocator.Unavailable(
          "network %s needs the capability %s: `skein info` says why this node lacks it"
              .formatted(spec.getName(), needed));
    }
    var lack = Lans.isLan(spec) ? Lans.lack(spec, node.getDescription()) : null;
    if (lack != null || found.getFirst().getSubnetsCount() == 0) {
      throw new AddressAllocator.Unavailable(
          lack == null
              ? Lans.NO_SUBNET.formatted(spec.getName())
              : "this node cannot join network %s: %s".formatted(spec.getName(), lack));
    }
    return found.getFirst();
  }
}
