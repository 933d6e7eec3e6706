package dev.skein.manager.service.protection;

import dev.skein.common.net.Cidr;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.review.Consent;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Merges the protections of running services into the specs of a deployment or a rollback, unless
/// the change is meant to remove them. Pure.
public final class Protections {
  private final Map<String, ServiceSpec> specs = new HashMap<>();
  private final List<String> notes = new ArrayList<>();
  private final Set<String> needed = new TreeSet<>();

  private Protections(
      ClusterState state, List<ServiceSpec> given, Collection<String> removals, Intent intent) {
    given.forEach(spec -> specs.put(spec.getName(), spec));
    var wanted = given.stream().filter(Protections::isReadable).toList();
    var routes = new KeptRoutes(state, wanted, removals, intent);
    if (!routes.neededServices().isEmpty()) {
      // The routes of a service that stays take their requests, too.
      needed.addAll(routes.neededServices());
      var rest = removals.stream().filter(name -> !needed.contains(name)).toList();
      routes = new KeptRoutes(state, wanted, rest, intent);
    }
    for (var spec : wanted) {
      var kept = new ArrayList<String>();
      var merged = routes.addTo(spec, kept);
      var running = state.serviceByName(spec.getName());
      if (running != null) {
        merged = new KeptSettings(running, intent, kept).addTo(merged);
      }
      specs.put(spec.getName(), merged);
      if (!kept.isEmpty()) {
        notes.add(
            "service %s keeps %s%s"
                .formatted(
                    spec.getName(),
                    String.join(", ", kept),
                    intent.isRollback() ? "" : " (set outside the file)"));
      }
    }
  }

  /// Admission has yet to validate a file's specs, and reports what is wrong with the others.
  private static boolean isReadable(ServiceSpec spec) {
    try {
      spec.getRoutesList().forEach(RouteCheck::check);
      for (var port : spec.getEndpointSpec().getPortsList()) {
        port.getOptions().getAllowList().forEach(Cidr::parseAddressOrRange);
      }
      return RuntimeKind.named(Defaults.runtime(spec.getTaskTemplate())).isPresent();
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Keeps what was added outside a stack's file. What an earlier file had and the new one lacks is
  /// not kept, so the review reports it as a loss.
  ///
  /// @param removals the names of the services that the deployment would remove
  /// @param earlierFiles the specs of each file that the running services may come from
  public static Protections ofDeployment(
      ClusterState state,
      List<ServiceSpec> wanted,
      Collection<String> removals,
      List<List<ServiceSpec>> earlierFiles) {
    return new Protections(state, wanted, removals, new Intent(earlierFiles, false, Set.of()));
  }

  /// Keeps all protections, except those of the dropped types.
  ///
  /// @param removals the names of the services that the rollback would remove
  /// @param undone the specs of each revision that the rollback undoes
  public static Protections ofRollback(
      ClusterState state,
      List<ServiceSpec> wanted,
      Collection<String> removals,
      List<List<ServiceSpec>> undone,
      Set<LossType> dropped) {
    return new Protections(state, wanted, removals, new Intent(undone, true, dropped));
  }

  /// Works like the rollback of a stack, for the previous spec of one service.
  public static Protections ofRollback(ClusterState state, Service service, Set<LossType> dropped) {
    var previous = List.of(UpdateStates.previousSpec(service));
    return ofRollback(state, previous, List.of(), List.of(List.of(service.getSpec())), dropped);
  }

  /// Returns the types of protection that a rollback with this consent drops: those that it names.
  public static Set<LossType> droppedBy(@Nullable Consent consent) {
    return Stream.of(LossType.values())
        .filter(type -> consent != null && consent.names(type))
        .collect(Collectors.toSet());
  }

  /// Returns the wanted spec of this name, with the protections that it keeps.
  public ServiceSpec spec(String name) {
    return Objects.requireNonNull(specs.get(name), name);
  }

  /// Returns the names of the services that must not be removed after all.
  public Set<String> neededServices() {
    return needed;
  }

  /// Tells the user what is kept.
  public List<String> notes() {
    return notes;
  }
}
