package dev.skein.manager.exception;

import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.ExceptionList;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceExceptionEntry;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/// Lists the exceptions of services, and reports the unconfirmed ones as one problem. Pure.
public final class ExceptionListing {
  private static final int PAGE_ENTRIES = 200;
  private static final int SERVICES_NAMED = 3;
  private static final int EXCEPTIONS_NAMED = 3;

  private ExceptionListing() {}

  /// Returns the exceptions of the services that the caller sees, and for admins those of
  /// standalone containers that are unconfirmed.
  public static List<ExceptionList> pages(ReadScope scope) {
    var ofServices =
        scope.state().services().values().stream()
            .filter(scope::sees)
            .flatMap(service -> of(scope.state(), service).stream());
    var ofContainers =
        StandaloneContainer.unconfirmed(scope.state()).stream()
            .filter(_ -> scope.isAdmin())
            .map(StandaloneContainer::entry);
    return Stream.concat(ofServices, ofContainers)
        .gather(Gatherers.windowFixed(PAGE_ENTRIES))
        .map(page -> ExceptionList.newBuilder().addAllExceptions(page).build())
        .toList();
  }

  /// A one-off run follows its service, and so has no entries of its own.
  static List<ServiceExceptionEntry> of(ClusterState state, Service service) {
    if (service.getPendingDelete() || service.hasOneOff()) {
      return List.of();
    }
    var effects = new LinkedHashMap<String, String>();
    for (var exception : service.getSpec().getTaskFirewallAllowList()) {
      effects.put(exception, describe(exception, service));
    }
    for (var bypass : Bypasses.of(state, service.getSpec())) {
      effects.put(
          bypass.name(),
          "%s bypasses %s".formatted(bypass.describeWay(), bypass.describeProtections()));
    }
    return effects.entrySet().stream()
        .map(each ->
            ServiceExceptionEntry.newBuilder()
                .setService(service.getSpec().getName())
                .setName(each.getKey())
                .setUnconfirmed(service.getUnconfirmedExceptionsList().contains(each.getKey()))
                .setEffect(each.getValue())
                .build())
        .toList();
  }

  static List<String> unconfirmed(ClusterState state, Service service) {
    return service.getUnconfirmedExceptionsCount() == 0
        ? List.of()
        : of(state, service).stream()
            .filter(ServiceExceptionEntry::getUnconfirmed)
            .map(ServiceExceptionEntry::getName)
            .toList();
  }

  private static String describe(String exception, Service service) {
    return switch (exception) {
      case FirewallExceptions.METADATA -> "tasks reach the cloud's metadata service";
      case FirewallExceptions.PORTS ->
          "tasks reach unprotected internal ports, also behind 127.0.0.1";
      case FirewallExceptions.BRIDGE ->
          "other tasks on bridge reach its protected ports, and those behind 127.0.0.1";
      default ->
          ServiceExceptions.applies(exception, service.getSpec(), service)
              ? "the port bypasses the host firewall"
              : "none, unless a rollback publishes the port again";
    };
  }

  /// Finds the problem that lasts until each recorded exception is confirmed or closed.
  public static List<Problem> problems(Observation seen) {
    var services = new TreeSet<String>();
    for (var service : seen.state().services().values()) {
      var names = unconfirmed(seen.state(), service);
      if (!names.isEmpty()) {
        services.add(
            "%s (%s)"
                .formatted(
                    service.getSpec().getName(),
                    UserText.some(names.reversed(), EXCEPTIONS_NAMED)));
      }
    }
    var containers =
        StandaloneContainer.unconfirmed(seen.state()).stream()
            .map(StandaloneContainer::name)
            .toList();
    var owners = new ArrayList<String>();
    if (!services.isEmpty()) {
      owners.add(summarize(services, "service"));
    }
    if (!containers.isEmpty()) {
      owners.add(summarize(containers, "standalone container"));
    }
    if (owners.isEmpty() || seen.state().clusterOrEmpty().getExceptionsPending()) {
      return List.of();
    }
    var cause =
        "The upgrade kept access that the defaults now block, as exceptions of %s."
            .formatted(String.join("; and of ", owners));
    var repair =
        "List them with \"skein swarm exceptions\". Keep those that a service needs with \"skein"
            + " swarm exceptions confirm SERVICE\", and then end the others with \"skein swarm"
            + " exceptions close\".";
    var type = ProblemType.PROBLEM_TYPE_EXCEPTIONS_UNCONFIRMED;
    return List.of(Problems.degraded(type, "cluster", "exceptions", cause, repair).build());
  }

  private static String summarize(Collection<String> names, String noun) {
    return UserText.count(names.size(), noun) + ": " + UserText.some(names, SERVICES_NAMED);
  }
}
