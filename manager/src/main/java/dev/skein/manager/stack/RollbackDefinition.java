package dev.skein.manager.stack;

import dev.skein.manager.service.protection.ClosedRoutes;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// What a rollback deploys: the definition of an earlier revision, with the present protections and
/// the scale that was set outside the file. Pure.
///
/// @param definition has a new id if it differs from that of the earlier revision
/// @param removals the services that later revisions have added, and that no protection needs
/// @param notes tell the user what is kept
record RollbackDefinition(StackDefinition definition, Set<String> removals, List<String> notes) {
  static RollbackDefinition of(
      ClusterState state,
      Stack stack,
      StackRevision target,
      Set<LossType> dropped,
      Supplier<String> newId) {
    var name = stack.getSpec().getName();
    var stored = Stacks.definition(state, target);
    var later =
        stack.getRevisionsList().stream()
            .filter(each -> each.getNumber() > target.getNumber())
            .map(each -> Stacks.deployed(Stacks.definition(state, each), each))
            .toList();
    var laterSpecs = later.stream().map(StackProtections::specs).toList();
    var removals = new TreeSet<String>();
    laterSpecs.forEach(specs -> specs.forEach(spec -> removals.add(spec.getName())));
    stored.getServicesList().forEach(service -> removals.remove(service.getSpec().getName()));
    removals.retainAll(Stacks.members(state, Kinds.SERVICE, name).keySet());

    var services = StackProtections.bare(state, target).getServicesList();
    var recorded = StackProtections.specs(stored.getServicesList());
    var gone = Protections.ofReturn(state, StackProtections.specs(services), recorded, dropped);
    services = StackProtections.merged(services, gone);
    var undone = StackProtections.undone(state, stack, target);
    var kept =
        Protections.ofRollback(state, StackProtections.specs(services), removals, undone, dropped);
    var notes = new LinkedHashSet<>(gone.notes());
    notes.addAll(kept.notes());
    notes.addAll(Protections.howToRollBack(List.of(gone, kept), name, target.getNumber()));
    for (var spec : recorded) {
      var present = StackExceptions.find(state, stack, spec.getName()).getGrantedList();
      notes.addAll(ServiceExceptions.notRestored(spec, present));
    }
    var all = later.stream().flatMap(List::stream).toList();
    notes.addAll(StackProtections.spare(kept, all, removals));
    var definition = stored.toBuilder().clearServices();
    definition.addAllServices(StackProtections.merged(services, kept));
    for (var service : definition.getServicesBuilderList()) {
      keepScale(state, service.getSpecBuilder(), laterSpecs, notes);
    }
    addSecrets(state, name, stored, definition);
    if (!dropped.contains(LossType.LOSS_TYPE_ROTATION)) {
      notes.addAll(GeneratedSecretRules.keepCurrentValues(state, name, target, definition));
    }
    return new RollbackDefinition(
        definition.build().equals(stored) ? stored : renamed(definition, newId.get()),
        removals,
        List.copyOf(notes));
  }

  /// Whether the definition has yet to be stored.
  boolean isNew(StackRevision target) {
    return !definition.getId().isEmpty() && !definition.getId().equals(target.getDefinitionId());
  }

  /// A scale to zero is not kept, because a rollback also starts stopped services.
  static void keepScale(
      ClusterState state,
      ServiceSpec.Builder spec,
      List<List<ServiceSpec>> undone,
      Collection<String> notes) {
    var replicas = otherScale(state, spec.build());
    if (replicas > 0
        && undone.stream()
            .flatMap(List::stream)
            .filter(each -> each.getName().equals(spec.getName()))
            .noneMatch(each -> Defaults.replicas(each) == replicas)) {
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
      notes.add("service %s keeps its scale of %d".formatted(spec.getName(), replicas));
    }
  }

  /// The running number of replicas, if a user has set it to another than the spec's; otherwise 0.
  private static long otherScale(ClusterState state, ServiceSpec spec) {
    var running = state.serviceByName(spec.getName());
    return running != null
            && Stream.of(running.getSpec(), spec)
                .allMatch(each -> Defaults.isReplicated(each) && !each.hasAutoscale())
            && Defaults.replicas(running.getSpec()) != Defaults.replicas(spec)
        ? Defaults.replicas(running.getSpec())
        : 0;
  }

  /// Lists the stack's secrets that only the kept routes name, so that their versions are retained.
  static void addSecrets(
      ClusterState state, String stack, StackDefinition stored, StackDefinition.Builder merged) {
    var secrets = Stacks.members(state, Kinds.SECRET, stack);
    stored.getSecretsList().forEach(each -> secrets.remove(each.getSpec().getName()));
    secrets.keySet().retainAll(secrets(merged.build()));
    secrets.keySet().removeAll(secrets(stored));
    secrets.values().forEach(each -> merged.addSecrets(DefinitionMapper.withoutData(each)));
  }

  private static List<String> secrets(StackDefinition definition) {
    return routes(definition).flatMap(route -> Routes.secrets(route).stream()).toList();
  }

  private static Stream<Route> routes(StackDefinition definition) {
    return definition.getServicesList().stream()
        .flatMap(each -> each.getSpec().getRoutesList().stream());
  }

  static StackDefinition renamed(StackDefinition.Builder definition, String id) {
    return definition.setId(id).clearVersion().clearCreatedAt().clearUpdatedAt().build();
  }

  private static String unprotected(Route route, ServiceSpec spec) {
    return ("%1$s stays closed, because no restored route can protect it (to open it to all, run"
            + " \"skein service update --route-rm %1$s %2$s\")")
        .formatted(Routes.address(route), spec.getName());
  }

  /// Says for each route that the latest revision, a finished rollback, leaves closed why it does.
  static List<String> closedRoutes(ClusterState state, Stack stack) {
    var rollback = Stacks.latest(stack);
    var definition = Stacks.definition(state, rollback);
    var closed = new ArrayList<String>();
    for (var service : definition.getServicesList()) {
      var running = state.serviceByName(service.getSpec().getName());
      if (running != null) {
        closed.addAll(ClosedRoutes.of(state, running.getSpec()));
      }
    }
    for (var target : stack.getRevisionsList()) {
      if (target.getNumber() == rollback.getRestores()) {
        var restored = routes(StackProtections.bare(state, target)).map(Routes::address).toList();
        for (var spec : StackProtections.specs(definition.getServicesList())) {
          spec.getRoutesList().stream()
              .filter(route -> route.hasMaintenance() && !restored.contains(Routes.address(route)))
              .forEach(route -> closed.add(unprotected(route, spec)));
        }
      }
    }
    return closed;
  }
}
