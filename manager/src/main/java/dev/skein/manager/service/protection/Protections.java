package dev.skein.manager.service.protection;

import dev.skein.common.net.Cidr;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.review.Consent;
import dev.skein.model.review.LossTypes;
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
import org.jspecify.annotations.Nullable;

/// Merges the protections of running services into the specs of a deployment or a rollback, unless
/// the change is meant to remove them. Pure.
public final class Protections {
  private static final Set<LossType> TYPES =
      Set.of(
          LossType.LOSS_TYPE_PASSWORD,
          LossType.LOSS_TYPE_LOGIN,
          LossType.LOSS_TYPE_ADDRESS_LIST,
          LossType.LOSS_TYPE_TLS,
          LossType.LOSS_TYPE_MAINTENANCE,
          LossType.LOSS_TYPE_PUBLIC_PORT,
          LossType.LOSS_TYPE_ROTATION,
          LossType.LOSS_TYPE_BYPASS,
          LossType.LOSS_TYPE_BACKUP,
          LossType.LOSS_TYPE_STANDBY);

  private final List<Kept> allKept = new ArrayList<>();
  private final Map<String, ServiceSpec> specs = new HashMap<>();
  private final List<String> notes = new ArrayList<>();
  private final Set<String> needed = new TreeSet<>();

  private Protections(
      ClusterState state,
      Baseline baseline,
      List<ServiceSpec> given,
      Collection<String> removals,
      Intent intent) {
    given.forEach(spec -> specs.put(spec.getName(), spec));
    var wanted = given.stream().filter(Protections::isReadable).toList();
    var routes = new KeptRoutes(state, baseline, wanted, removals, intent);
    if (!routes.neededServices().isEmpty()) {
      // The routes of a service that stays take their requests, too.
      needed.addAll(routes.neededServices());
      var rest = removals.stream().filter(name -> !needed.contains(name)).toList();
      routes = new KeptRoutes(state, baseline, wanted, rest, intent);
    }
    for (var spec : wanted) {
      var kept = new ArrayList<Kept>();
      var merged = routes.addTo(spec, kept);
      merged = new KeptSettings(baseline.specs().apply(spec.getName()), intent, kept).addTo(merged);
      if (baseline.isRunning() && intent.keepsPortsClosed()) {
        merged = BypassingPorts.removeFrom(merged, baseline.specs().apply(spec.getName()), kept);
      }
      specs.put(spec.getName(), merged);
      allKept.addAll(kept);
      if (!kept.isEmpty()) {
        notes.add(
            "service %s keeps %s%s"
                .formatted(
                    spec.getName(),
                    kept.stream().map(Kept::name).collect(Collectors.joining(", ")),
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
    return new Protections(
        state,
        Baseline.running(state),
        wanted,
        removals,
        new Intent(earlierFiles, false, Set.of()));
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
    return new Protections(
        state, Baseline.running(state), wanted, removals, new Intent(undone, true, dropped));
  }

  /// Gives the routes, ports and volumes that the wanted specs bring back the protections that they
  /// last had, except those of the dropped types.
  ///
  /// @param recorded the wanted specs as they once ran, in the same order
  public static Protections ofReturn(
      ClusterState state,
      List<ServiceSpec> wanted,
      List<ServiceSpec> recorded,
      Set<LossType> dropped) {
    var gone = Baseline.gone(state, wanted, recorded);
    return new Protections(state, gone, wanted, List.of(), new Intent(List.of(), true, dropped));
  }

  /// Works like the rollback of a stack, for the previous spec of one service.
  public static Protections ofRollback(ClusterState state, Service service, Set<LossType> dropped) {
    var previous = List.of(UpdateStates.previousSpec(service));
    var kept = ofRollback(state, previous, List.of(), List.of(List.of(service.getSpec())), dropped);
    kept.notes.addAll(
        ServiceExceptions.notRestored(
            service.getPreviousSpec(), service.getSpec().getTaskFirewallAllowList()));
    // The rollback uses up the previous spec, so a second one can't remove anything.
    var options = kept.allKept.stream().flatMap(each -> each.removals().values().stream());
    var command = "skein service update %s " + service.getSpec().getName();
    kept.notes.addAll(advice("to remove %s", command, "OPTION", options.distinct().toList()));
    return kept;
  }

  /// Returns the command that rolls back what a stack's rollback has kept, if it has kept anything.
  public static List<String> howToRollBack(List<Protections> merges, String stack, long revision) {
    var types =
        merges.stream()
            .flatMap(each -> each.allKept.stream())
            .flatMap(each -> each.removals().keySet().stream())
            .map(LossTypes::name);
    var command = "skein stack rollback --to " + revision + " --accept-losses %s " + stack;
    return advice("to roll %s back too", command, "TYPE", types.distinct().toList());
  }

  private static List<String> advice(
      String aim, String command, String word, List<String> choices) {
    return switch (choices.size()) {
      case 0 -> List.of();
      case 1 ->
          List.of(
              "%s, run \"%s\""
                  .formatted(aim.replace("%s", "that"), command.replace("%s", choices.getFirst())));
      default ->
          List.of(
              "%s, run \"%s\", where %s is %s"
                  .formatted(
                      aim.replace("%s", "one of them"),
                      command.replace("%s", word),
                      word,
                      String.join(" or ", choices)));
    };
  }

  /// Returns the types of protection that a rollback with this consent drops: those that it names.
  public static Set<LossType> droppedBy(@Nullable Consent consent) {
    return TYPES.stream()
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
