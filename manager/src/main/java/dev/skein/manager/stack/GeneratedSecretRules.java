package dev.skein.manager.stack;

import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.FileReference;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/// Keeps deployments and rollbacks from giving a service another generated value than its data
/// needs. Pure.
final class GeneratedSecretRules {
  private GeneratedSecretRules() {}

  /// Returns a loss for each new value that a service with older data gets. A database would keep
  /// the password that it has.
  ///
  /// @param generated the names of the secrets that get their first value
  static List<Loss> ofNewValues(
      ClusterState state, Collection<String> generated, List<ServiceSpec> specs) {
    var losses = new ArrayList<Loss>();
    for (var name : generated) {
      specs.stream()
          .filter(spec -> ResourceSteps.namesUsed(spec, Kinds.SECRET).anyMatch(name::equals))
          .filter(spec -> hasData(state, spec))
          .findFirst()
          .map(spec ->
              Losses.of(
                  LossType.LOSS_TYPE_SECRET,
                  name,
                  "secret %s gets a new random value, but service %s already has data: if that"
                      + " needs an earlier password, deploy the secret once with file or"
                      + " environment in place of generate",
                  name,
                  spec.getName()))
          .ifPresent(losses::add);
    }
    return ChangeReview.requireConsent(state, losses);
  }

  private static boolean hasData(ClusterState state, ServiceSpec spec) {
    var running = state.serviceByName(spec.getName());
    var written = DataMount.written(spec.getTaskTemplate());
    if (running != null
        && DataMount.written(running.getSpec().getTaskTemplate()).stream()
            .anyMatch(old -> written.stream().anyMatch(old::isSameAs))) {
      return true;
    }
    var names = written.stream().map(it -> VolumeName.of(spec, it.spec().getSource())).toList();
    return !state.nodesWithAnonymousVolumesOf(spec.getName()).isEmpty()
        || state.nodes().values().stream()
            .flatMap(node -> node.getDescription().getVolumes().getWithDataList().stream())
            .map(name -> new VolumeName(name, false))
            .anyMatch(listed -> names.stream().anyMatch(name -> name.covers(listed)));
  }

  /// Gives a rollback's definition the current values of the stack's generated secrets.
  ///
  /// @return notes for the user
  static List<String> keepCurrentValues(
      ClusterState state, String stack, StackRevision target, StackDefinition.Builder definition) {
    return useVersions(definition, Stacks.members(state, Kinds.SECRET, stack).values()).stream()
        .map(name ->
            "generated secret %s keeps its current value (to roll that back too, run \"skein stack rollback --to %d --accept-losses rotation %s\")"
                .formatted(name, target.getNumber(), stack))
        .toList();
  }

  /// Returns a rollback with the values that the generated secrets had when the deployment after
  /// the target took its checkpoint.
  static RollbackDefinition withCheckpointValues(
      ClusterState state,
      Stack stack,
      StackRevision target,
      Set<LossType> dropped,
      Supplier<String> newId) {
    var all = new HashSet<>(dropped);
    all.add(LossType.LOSS_TYPE_ROTATION);
    var rollback = RollbackDefinition.of(state, stack, target, all, newId);
    var definition = rollback.definition().toBuilder();
    stack.getRevisionsList().stream()
        .filter(it -> it.getNumber() > target.getNumber() && it.hasCheckpoint())
        .findFirst()
        .ifPresent(it -> useVersions(definition, Stacks.definition(state, it).getSecretsList()));
    return definition.build().equals(rollback.definition())
        ? rollback
        : new RollbackDefinition(
            RollbackDefinition.renamed(definition, newId.get()),
            rollback.removals(),
            rollback.notes());
  }

  /// Puts the generated ones among the versions in place of those of the same name.
  ///
  /// @return the names of the secrets whose version has changed
  private static List<String> useVersions(
      StackDefinition.Builder definition, Collection<Config> versions) {
    var changed = new ArrayList<String>();
    for (var version : versions) {
      var name = version.getSpec().getName();
      for (var listed : definition.getSecretsBuilderList()) {
        if (!version.getSpec().getGenerate() || !listed.getSpec().getName().equals(name)) {
          continue;
        }
        listed.getSpecBuilder().setGenerate(true);
        if (!listed.getId().equals(version.getId())) {
          for (var service : definition.getServicesBuilderList()) {
            var task = service.getSpec().getTaskTemplate();
            service
                .getSpecBuilder()
                .setTaskTemplate(
                    FileReference.redirect(task, Set.of(listed.getId()), version.getId()));
          }
          listed.setId(version.getId());
          changed.add(name);
        }
      }
    }
    return changed;
  }
}
