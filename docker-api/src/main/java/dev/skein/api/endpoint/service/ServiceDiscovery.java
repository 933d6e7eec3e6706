package dev.skein.api.endpoint.service;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Quirk;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import io.grpc.StatusException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Addresses for programs that discover services, such as Prometheus. Docker gives a service that
/// only publishes ports, and its tasks, addresses in the network `ingress`. Skein has none there,
/// and shows addresses that lead to the same place. Made for one request.
final class ServiceDiscovery {
  private final boolean wanted;
  private final ControlClient control;
  private final LocalNode node;
  private @Nullable List<String> ingressIds;

  ServiceDiscovery(ApiRequest<?> request, ControlClient control, LocalNode node) {
    this.wanted = request.has(Quirk.SHOWS_DISCOVERY_ADDRESSES);
    this.control = control;
    this.node = node;
  }

  /// A service without a virtual IP gets this node's address, where the mesh serves its ports.
  Service service(Service service) throws StatusException, InterruptedException {
    var endpoint = service.getEndpoint();
    if (!wanted
        || endpoint.getVirtualIpsCount() > 0
        || endpoint.getPortsList().stream().allMatch(ServiceDiscovery::isHostMode)) {
      return service;
    }
    var address = node.info().getNodeAddr();
    var shown = service.toBuilder();
    for (var id : ingressIds()) {
      shown
          .getEndpointBuilder()
          .addVirtualIpsBuilder()
          .setNetworkId(id)
          .setAddr(address + (address.contains(":") ? "/128" : "/32"));
    }
    return shown.build();
  }

  private List<String> ingressIds() throws StatusException, InterruptedException {
    if (ingressIds == null) {
      ingressIds =
          control.list(ObjectKind.OBJECT_KIND_NETWORK, List.of(), false).getObjectsList().stream()
              .map(each -> each.getNetwork())
              .filter(network -> network.getSpec().getIngress())
              .map(network -> network.getId())
              .toList();
    }
    return ingressIds;
  }

  /// The ports of its node that lead to a task: those in host mode and, for a task in no overlay
  /// network, those through which the mesh reaches this very replica.
  List<PortConfig> ports(Task task) {
    var all =
        wanted
            && task.getAttachmentsCount() == 0
            && !TaskStates.isTerminal(task.getStatus().getState());
    return task.getStatus().getPortsList().stream()
        .filter(port -> isHostMode(port) || (all && !port.getName().equals(Routes.PORT_NAME)))
        .toList();
  }

  private static boolean isHostMode(PortConfig port) {
    return port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST;
  }
}
