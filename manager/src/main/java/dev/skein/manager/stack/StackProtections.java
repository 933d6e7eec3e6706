package dev.skein.manager.stack;

import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// Applies [Protections] to a stack's definitions. A definition has the protections that it keeps,
/// so that the steps deploy exactly what was reviewed, on a manager of any release. A second one,
/// its originals, has the services that differ as they were asked for, so that the next deployment
/// can tell the file's protections from those added outside it. Pure.
final class StackProtections {
  private StackProtections() {}

  /// Most definitions have no originals.
  static String originalsId(String definitionId) {
    return definitionId + "-file";
  }

  /// Returns a file's definition with the protections that its services keep.
  ///
  /// @param stack without the revision
  /// @param notes takes what the user is told
  static StackDefinition protect(
      ClusterState state,
      Stack stack,
      StackDefinition file,
      StackRevision revision,
      List<String> notes) {
    var services = Stacks.deployed(file, revision);
    var kept = of(state, stack.getRevisionsList(), specs(services), revision.getRemovalsList());
    notes.addAll(kept.notes());
    return replaced(file, merged(services, kept));
  }

  /// Returns the originals to store beside a definition.
  ///
  /// @param bare the definition without the protections that it keeps
  static StackDefinition originals(StackDefinition definition, StackDefinition bare) {
    var same = Set.copyOf(definition.getServicesList());
    return StackDefinition.newBuilder()
        .setId(originalsId(definition.getId()))
        .addAllServices(bare.getServicesList().stream().filter(it -> !same.contains(it)).toList())
        .build();
  }

  /// Returns a revision's definition without the protections that were added outside it.
  static StackDefinition bare(ClusterState state, StackRevision revision) {
    var definition = Stacks.definition(state, revision);
    var originals = state.objects(Kinds.STACK_DEFINITION).get(originalsId(definition.getId()));
    return originals == null ? definition : replaced(definition, originals.getServicesList());
  }

  private static StackDefinition replaced(StackDefinition definition, List<StackService> services) {
    var byName = new HashMap<String, StackService>();
    services.forEach(each -> byName.put(each.getSpec().getName(), each));
    var changed = definition.toBuilder().clearServices();
    for (var each : definition.getServicesList()) {
      changed.addServices(byName.getOrDefault(each.getSpec().getName(), each));
    }
    return changed.build();
  }

  /// Returns the specs that a rollback to `target` undoes, for each later revision. They lack what
  /// those revisions have only kept, and an edit counts only if it follows the target.
  static List<List<ServiceSpec>> undone(ClusterState state, Stack stack, StackRevision target) {
    var files = new ArrayList<List<ServiceSpec>>();
    for (var revision : stack.getRevisionsList().reversed()) {
      if (revision.getNumber() > target.getNumber()) {
        var definition =
            revision.getRestores() == 0 && revision.getNumber() == target.getNumber() + 1
                ? bare(state, revision)
                : file(state, stack.getRevisionsList(), revision);
        files.add(specs(Stacks.deployed(definition, StackRevision.getDefaultInstance())));
      }
    }
    return files;
  }

  /// Merges the running protections into the specs of a file that follows these revisions.
  static Protections of(
      ClusterState state,
      List<StackRevision> earlier,
      List<ServiceSpec> specs,
      Collection<String> removals) {
    return Protections.ofDeployment(state, specs, removals, earlierFiles(state, earlier));
  }

  /// Takes the services that protections need out of the removals, with all that they depend on.
  ///
  /// @param known says what each service depends on
  /// @return a note for each of them
  static List<String> spare(
      Protections kept, List<StackService> known, Collection<String> removals) {
    var notes = new ArrayList<String>();
    for (var name : kept.neededServices()) {
      removals.remove(name);
      notes.add("service %s stays, because a protected route needs it".formatted(name));
    }
    var pending = new ArrayDeque<>(kept.neededServices());
    while (!pending.isEmpty()) {
      var name = pending.remove();
      var dependencies =
          known.stream()
              .filter(each -> each.getSpec().getName().equals(name))
              .flatMap(each -> each.getDependsOnList().stream())
              .map(Dependency::getService)
              .toList();
      for (var dependency : dependencies) {
        if (removals.remove(dependency)) {
          notes.add("service %s stays, because %s depends on it".formatted(dependency, name));
          pending.add(dependency);
        }
      }
    }
    return notes;
  }

  static List<ServiceSpec> specs(List<StackService> services) {
    return services.stream().map(StackService::getSpec).toList();
  }

  static List<StackService> merged(List<StackService> services, Protections kept) {
    return services.stream()
        .map(each -> each.toBuilder().setSpec(kept.spec(each.getSpec().getName())).build())
        .toList();
  }

  /// Returns the specs from each service's last successful deployment, and from all later attempts
  /// and rollbacks. If the history no longer has them, all of a service's protections are kept.
  private static List<List<ServiceSpec>> earlierFiles(
      ClusterState state, List<StackRevision> revisions) {
    var files = new ArrayList<List<ServiceSpec>>();
    Predicate<String> isOpen = _ -> true;
    for (var revision : revisions.reversed()) {
      var definition = file(state, revisions, revision);
      var untouched = definition.getUntouchedList();
      var isFromFile = isOpen.and(name -> !untouched.contains(name));
      files.add(
          specs(definition.getServicesList()).stream()
              .filter(spec -> isFromFile.test(spec.getName()))
              .toList());
      if (revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED
          && revision.getRestores() == 0
          && !revision.getEdited()) {
        isOpen = isOpen.and(untouched::contains);
      }
    }
    return files;
  }

  /// The definition of the file that a revision deploys or restores; an empty one for an edit.
  private static StackDefinition file(
      ClusterState state, List<StackRevision> revisions, StackRevision revision) {
    if (revision.getRestores() == 0 && !revision.getEdited()) {
      return bare(state, revision);
    }
    return revisions.stream()
        .filter(each -> each.getNumber() == revision.getRestores())
        .findFirst()
        .map(restored -> file(state, revisions, restored))
        .orElse(StackDefinition.getDefaultInstance());
  }
}
