package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.proto.v1.PortConfig;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A way to a service's tasks that leads around access control.
///
/// @param port the public port as the spec has it; null for the `host` network
/// @param protections what clients get around, such as `the password of example.com`; never empty
public record Bypass(@Nullable PortConfig port, List<String> protections) {
  private static final int PROTECTIONS_NAMED = 2;

  /// Identifies the bypass among the exceptions of its service.
  public String name() {
    if (port == null) {
      return "bypass:host";
    }
    return port.getPublishedPort() == 0
        ? "bypass:target-" + port.getTargetPort()
        : "bypass:" + port.getPublishedPort();
  }

  /// Returns the way in the user's words, such as `port 8080:80`.
  public String describeWay() {
    return port == null ? "the host network" : "port " + ServicePorts.mapping(port);
  }

  public String describeProtections() {
    return UserText.some(protections, PROTECTIONS_NAMED);
  }
}
