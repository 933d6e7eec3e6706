package dev.skein.manager.service.state;

import dev.skein.model.network.AddressLists;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Service;
import dev.skein.state.SpecRevisions;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Stream;

/// Published ports of services, with defaults for unset fields.
public final class ServicePorts {
  private ServicePorts() {}

  /// Whether the service has every port that its spec asks for.
  public static boolean isAllocated(Service service) {
    var wanted = service.getSpec().getEndpointSpec();
    var endpoint = service.getEndpoint();
    return wanted.getPortsCount() == 0
        ? endpoint.getPortsCount() == 0
        : endpoint.getSpec().equals(wanted) && endpoint.getPortsCount() == wanted.getPortsCount();
  }

  /// The ports that the service asks for, and then those that it has.
  public static Stream<PortConfig> askedAndHeld(Service service) {
    return Stream.concat(
        service.getSpec().getEndpointSpec().getPortsList().stream(),
        service.getEndpoint().getPortsList().stream());
  }

  /// The ids of the overlay networks in which a task of this revision needs addresses.
  public static List<String> overlays(Service service, long specVersion) {
    return Networks.overlays(SpecRevisions.template(service, specVersion));
  }

  /// The port with its protocol and its mode written out.
  public static PortConfig.Builder explicit(PortConfig port) {
    var mode = isHostMode(port) ? PublishMode.PUBLISH_MODE_HOST : PublishMode.PUBLISH_MODE_INGRESS;
    return port.toBuilder().setProtocol(Ports.protocol(port)).setPublishMode(mode);
  }

  /// Whether the port is published on the task's own node only.
  public static boolean isHostMode(PortConfig port) {
    return port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST;
  }

  /// Returns the port as a task gets it. A node closes the task's own port to all but the members
  /// if it has an address, so that no client gets past an address list.
  public static PortConfig forTask(PortConfig port) {
    return port.getOptions().getAllowCount() > 0 && port.getHostAddr().isEmpty()
        ? port.toBuilder().setHostAddr("127.0.0.1").build()
        : port;
  }

  /// Returns the numbers as `--publish` takes them, such as `8080:80`.
  public static String mapping(PortConfig port) {
    return (port.getPublishedPort() == 0 ? "" : port.getPublishedPort() + ":")
        + port.getTargetPort();
  }

  /// Whether other machines reach the port, and no allow-list limits them.
  public static boolean isPublic(PortConfig port) {
    return isRemote(port) && !AddressLists.limits(port.getOptions().getAllowList());
  }

  /// Whether other machines reach the port.
  public static boolean isRemote(PortConfig port) {
    return Ports.address(port).filter(InetAddress::isLoopbackAddress).isEmpty();
  }

  public static boolean isOnAllAddresses(PortConfig port) {
    return Ports.address(port).map(InetAddress::isAnyLocalAddress).orElse(true);
  }
}
