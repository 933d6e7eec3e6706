package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.model.TaskStates;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The things that only one object may hold at a time: addresses, VXLAN ids, subnets of the pool,
/// routes.
///
/// An object's claims follow from its fields, so nothing can leak. The state indexes them (see
/// [ClusterState#claims]) and refuses a change that claims something twice.
public final class Claims {
  private Claims() {}

  /// The claim to an address, or to a container's id, in a network. With an empty `what`, the
  /// prefix of all claims in that network.
  public static String in(String networkId, String what) {
    return networkId + " " + what;
  }

  /// The claim to a VXLAN id.
  public static String vni(int vni) {
    return "vni=" + vni;
  }

  /// The prefix of the claims to all routes.
  public static final String ROUTES = "route=";

  /// The claim to a route. With an empty path, also the prefix of all claims to routes of the host.
  public static String route(String host, String path) {
    return ROUTES + host + " " + path;
  }

  static List<String> of(@Nullable Message object) {
    return switch (object) {
      case Task task
          when task.getAttachmentsCount() > 0
              && !TaskStates.isTerminal(task.getStatus().getState()) ->
          task.getAttachmentsList().stream().flatMap(Claims::addresses).toList();
      case Service service -> ofService(service);
      case Node node ->
          node.getContainerAttachmentsList().stream()
              .filter(ContainerAttachment::hasAttachment)
              .flatMap(Claims::ofContainer)
              .toList();
      case Network network -> ofNetwork(network);
      case null, default -> List.of();
    };
  }

  private static List<String> ofService(Service service) {
    var claims = new ArrayList<String>();
    for (var ip : service.getEndpoint().getVirtualIpsList()) {
      claims.add(in(ip.getNetworkId(), ip.getAddr()));
    }
    if (!service.getPendingDelete()) {
      for (var route : service.getSpec().getRoutesList()) {
        claims.add(route(route.getHost(), route.getPath()));
      }
    }
    return claims;
  }

  private static Stream<String> addresses(NetworkAttachment attachment) {
    return attachment.getAddressesList().stream().map(each -> in(attachment.getNetworkId(), each));
  }

  private static Stream<String> ofContainer(ContainerAttachment container) {
    var attachment = container.getAttachment();
    var id = in(attachment.getNetworkId(), container.getRequest().getContainerId());
    return Stream.concat(addresses(attachment), Stream.of(id));
  }

  /// Networks may share a subnet that the user names: they are isolated from each other.
  private static List<String> ofNetwork(Network network) {
    var claims = new ArrayList<>(List.of(vni(network.getVni())));
    var named = network.getSpec().getIpam().getConfigList();
    for (var subnet : network.getSubnetsList()) {
      if (!named.contains(subnet)) {
        claims.add("subnet=" + subnet.getSubnet());
      }
    }
    if (network.getSpec().getIngress() && !network.getPendingDelete()) {
      claims.add("ingress");
    }
    return claims;
  }
}
