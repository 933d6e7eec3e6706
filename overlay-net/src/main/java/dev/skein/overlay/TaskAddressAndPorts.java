package dev.skein.overlay;

import dev.skein.model.network.Ports;
import dev.skein.overlay.dns.NameServer;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.PortConfig;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A task's address and ports.
///
/// @param address the numeric address that the task listens on, `0.0.0.0` for all
/// @param ports the task's target ports; the published port of each is the node's. The task listens
///   on that, or on the target if it has a namespace
/// @param namespace the file of the task's own network namespace; null on the node's network
/// @param addresses the task's own in its networks, without prefix length
/// @param cards a virtual machine's; none for other tasks
public record TaskAddressAndPorts(
    String address,
    List<PortConfig> ports,
    @Nullable Path namespace,
    List<String> addresses,
    List<GuestCard> cards) {

  /// Copies the lists.
  public TaskAddressAndPorts {
    ports = List.copyOf(ports);
    addresses = List.copyOf(addresses);
    cards = List.copyOf(cards);
  }

  /// An attachment to the node's own network.
  public TaskAddressAndPorts(String address, List<PortConfig> ports) {
    this(address, ports, null, List.of(), List.of());
  }

  /// The name servers that replace the node's; none on the node's network.
  public List<String> nameServers() {
    return namespace == null ? List.of() : List.of(NameServer.ADDRESS);
  }

  /// The variables that tell the task where to listen: `SKEIN_ADDR` is the address, `PORT` the
  /// first port and `SKEIN_PORT_<target>` each port. Where protocols share a target, that name goes
  /// to TCP, else to UDP; the others end in `_UDP` and `_SCTP`.
  public Map<String, String> environment() {
    var environment = new LinkedHashMap<String, String>();
    environment.put("SKEIN_ADDR", address);
    for (var port : ports) {
      var number =
          Integer.toString(namespace == null ? port.getPublishedPort() : port.getTargetPort());
      environment.putIfAbsent("PORT", number);
      var name = "SKEIN_PORT_" + port.getTargetPort();
      environment.put(
          yields(port)
              ? name + "_" + Ports.name(port.getProtocol()).toUpperCase(Locale.ROOT)
              : name,
          number);
    }
    return environment;
  }

  private boolean yields(PortConfig port) {
    return ports.stream()
        .anyMatch(other ->
            other.getTargetPort() == port.getTargetPort()
                && Ports.protocol(other).getNumber() < Ports.protocol(port).getNumber());
  }
}
