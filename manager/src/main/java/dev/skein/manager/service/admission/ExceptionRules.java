package dev.skein.manager.service.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.route.state.Bypass;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// Validates a service's firewall exceptions, and ends those whose port is gone. Pure.
public final class ExceptionRules {
  private ExceptionRules() {}

  /// Validates the exceptions of a spec that the service doesn't have yet.
  ///
  /// @param service the default instance for a new service
  static void checkAdded(ClusterState state, Service service, ServiceSpec spec) throws Rejection {
    var present = service.getSpec().getTaskFirewallAllowList();
    var added =
        ServiceExceptions.with(
            spec, ServiceExceptions.of(spec).filter(it -> !present.contains(it)));
    checkPorts(service, added);
    // The previous release would refuse every later update of the service.
    var first =
        ServiceExceptions.of(added)
            .filter(
                it -> it.equals(FirewallExceptions.BRIDGE) || FirewallExceptions.isHostFirewall(it))
            .findFirst();
    if (FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE
        && first.isPresent()) {
      throw Rejection.precondition(
          "not all managers know the exception %s yet: finish the upgrade, which records it for"
              + " the ports that need it",
          UserText.oneLine(first.get()));
    }
  }

  /// Refuses an exception for a port that the spec doesn't publish.
  public static void checkPorts(Service service, ServiceSpec spec) throws Rejection {
    for (var exception : ServiceExceptions.of(spec).toList()) {
      if (!ServiceExceptions.applies(exception, spec, service)) {
        throw Rejection.invalid(
            "service %s doesn't publish the port of the exception %s: name one of its published"
                + " ports, or remove the exception",
            spec.getName(), UserText.oneLine(exception));
      }
    }
  }

  /// Returns an updated service without the exceptions that end with the update.
  static Service withoutEnded(Service before, Service after, List<String> warnings) {
    var lasting = new ArrayList<String>();
    for (var exception : after.getSpec().getTaskFirewallAllowList()) {
      if (lasts(exception, before, after)) {
        lasting.add(exception);
      } else {
        warnings.add(
            "the exception %s of service %s ends, because the port that it was granted for is gone"
                .formatted(exception, after.getSpec().getName()));
      }
    }
    var spec = ServiceExceptions.with(after.getSpec(), lasting.stream());
    var unconfirmed = new ArrayList<>(before.getUnconfirmedExceptionsList());
    // An automatic rollback may have left a mark behind, which must not apply to a new grant.
    unconfirmed.retainAll(names(before.getSpec()));
    unconfirmed.retainAll(names(spec));
    return after.toBuilder()
        .setSpec(spec)
        .clearUnconfirmedExceptions()
        .addAllUnconfirmedExceptions(unconfirmed)
        .build();
  }

  private static List<String> names(ServiceSpec spec) {
    return Stream.concat(
            ServiceExceptions.of(spec), Bypasses.possible(spec).stream().map(Bypass::name))
        .toList();
  }

  /// An exception outlasts its port only while a rollback can bring that port back, and then covers
  /// no other target.
  private static boolean lasts(String exception, Service before, Service after) {
    if (!ServiceExceptions.applies(exception, after.getSpec(), before)) {
      return ServiceExceptions.applies(
          exception, after.getPreviousSpec(), Service.getDefaultInstance());
    }
    if (!before.getSpec().getTaskFirewallAllowList().contains(exception)
        || ServiceExceptions.applies(exception, before.getSpec(), before)) {
      return true;
    }
    return targets(exception, before.getPreviousSpec(), before)
        .containsAll(targets(exception, after.getSpec(), before));
  }

  private static List<Integer> targets(String exception, ServiceSpec spec, Service service) {
    return ServiceExceptions.findPorts(exception, spec, service)
        .map(PortConfig::getTargetPort)
        .toList();
  }
}
