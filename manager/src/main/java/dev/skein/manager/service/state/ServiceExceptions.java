package dev.skein.manager.service.state;

import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads and sets the [FirewallExceptions] of a service. Pure.
public final class ServiceExceptions {
  private ServiceExceptions() {}

  /// Returns the spec with exactly these exceptions, each once.
  public static ServiceSpec with(ServiceSpec spec, Stream<String> exceptions) {
    return spec.toBuilder()
        .clearTaskFirewallAllow()
        .addAllTaskFirewallAllow(exceptions.distinct().toList())
        .build();
  }

  /// Returns the spec's exceptions in their stored spelling. Invalid ones stay for validation.
  public static Stream<String> of(ServiceSpec spec) {
    return spec.getTaskFirewallAllowList().stream().map(ServiceExceptions::normalize);
  }

  private static String normalize(String exception) {
    try {
      return FirewallExceptions.checked(exception);
    } catch (IllegalArgumentException _) {
      return exception;
    }
  }

  /// Returns the spec's ports that the exception covers.
  ///
  /// @param service has the numbers that the cluster chose for ports without one
  public static Stream<PortConfig> findPorts(String exception, ServiceSpec spec, Service service) {
    var asked = spec.getEndpointSpec().getPortsList();
    var chosen =
        service.getEndpoint().getPortsList().stream()
            .filter(port -> asked.stream().anyMatch(each -> isChosenFor(each, port)));
    return Stream.concat(asked.stream(), chosen)
        .filter(port -> HostFirewalls.exceptionFor(port).equals(exception));
  }

  private static boolean isChosenFor(PortConfig asked, PortConfig allocated) {
    return asked.getPublishedPort() == 0
        && asked.getTargetPort() == allocated.getTargetPort()
        && Ports.protocol(asked) == Ports.protocol(allocated);
  }

  /// Whether the exception needs no port, or the spec publishes its port.
  public static boolean applies(String exception, ServiceSpec spec, Service service) {
    return !FirewallExceptions.isHostFirewall(exception)
        || findPorts(exception, spec, service).findAny().isPresent();
  }

  /// Returns the exceptions that a one-off run shares with its service. A run publishes no port.
  public static Stream<String> forRun(@Nullable Service service) {
    return service == null
        ? Stream.empty()
        : of(service.getSpec()).filter(FirewallExceptions::isOutbound);
  }

  /// Says which exceptions of an earlier spec a rollback leaves closed, and how to grant them.
  ///
  /// @param present the exceptions that the service has now
  public static List<String> notRestored(ServiceSpec earlier, List<String> present) {
    var closed =
        of(earlier)
            .filter(each -> !present.contains(each))
            .filter(each -> applies(each, earlier, Service.getDefaultInstance()))
            .map(each -> "--task-firewall-allow-add " + each)
            .toList();
    return closed.isEmpty()
        ? List.of()
        : List.of(
            "a rollback restores no firewall exception: if service %1$s needs its earlier ones, an admin must run \"skein service update %2$s %1$s\""
                .formatted(earlier.getName(), String.join(" ", closed)));
  }
}
