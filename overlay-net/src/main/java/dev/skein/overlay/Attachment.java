package dev.skein.overlay;

import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// A task's address and ports.
///
/// @param address the numeric address that the task listens on, `0.0.0.0` for all
/// @param ports the task's target ports; the task listens on the published port of each
public record Attachment(String address, List<PortConfig> ports) {

  /// Copies the list.
  public Attachment {
    ports = List.copyOf(ports);
  }

  /// The variables that tell the task where to listen: `SKEIN_ADDR` is the address, `PORT` the
  /// first port and `SKEIN_PORT_<target>` each port. A UDP port whose target is also a TCP port is
  /// `SKEIN_PORT_<target>_UDP`.
  public Map<String, String> environment() {
    var environment = new LinkedHashMap<String, String>();
    environment.put("SKEIN_ADDR", address);
    for (var port : ports) {
      var number = Integer.toString(port.getPublishedPort());
      environment.putIfAbsent("PORT", number);
      var name = "SKEIN_PORT_" + port.getTargetPort();
      environment.put(hasTcpTwin(port) ? name + "_UDP" : name, number);
    }
    return environment;
  }

  private boolean hasTcpTwin(PortConfig port) {
    return port.getProtocol() == Protocol.PROTOCOL_UDP
        && ports.stream()
            .anyMatch(
                other ->
                    other.getTargetPort() == port.getTargetPort()
                        && other.getProtocol() != Protocol.PROTOCOL_UDP);
  }
}
