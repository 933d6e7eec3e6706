package dev.skein.manager.stack;

import dev.skein.common.text.UserText;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.placement.ConstraintConflicts;
import dev.skein.manager.volume.placement.VolumesInUse;
import dev.skein.manager.volume.state.SharingAdvice;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Reviews a whole deployment. Beyond the losses of any change, a deployment undoes the edits that
/// its file lacks, and the maintenance mode that an earlier file had. Pure.
final class DeploymentReview {
  private static final int PATHS_NAMED = 5;

  private DeploymentReview() {}

  /// @param deployed the state after all steps
  /// @param stack its latest revision is the deployment
  static List<Loss> of(ClusterState before, TrialState deployed, Stack stack) throws Rejection {
    var after = new TrialState(deployed.state(), deployed.now());
    var stored = before.objects(Kinds.STACK).get(stack.getId());
    if (stored != null && stored.getHeldRoutesCount() > 0) {
      after.update(Kinds.STACK, stored.toBuilder().clearHeldRoutes().build());
    }
    for (var running : Stacks.members(before, Kinds.SERVICE, stack.getSpec().getName()).values()) {
      restorePorts(running, after);
    }
    var isRollback = Stacks.latest(stack).getRestores() > 0;
    if (!isRollback) {
      ConstraintConflicts.requireNoNew(before, after.state(), deployed.now());
      for (var service : Stacks.definition(after.state(), Stacks.latest(stack)).getServicesList()) {
        var name = service.getSpec().getName();
        OmittedMounts.checkChange(before, after.state(), name);
        if (stored == null || !isStillToBeCreated(before, stored, service.getSpec())) {
          VolumesInUse.requireReachable(
              before, after.state(), name, SharingAdvice.Client.COMPOSE, deployed.now());
        }
      }
    }
    var dependencies = dependencies(after.state(), stack);
    var pruned = Stacks.latest(stack).getRemovalsList();
    var losses =
        new ArrayList<>(
            isRollback
                ? ChangeReview.ofRollback(before, after.state(), dependencies)
                : ChangeReview.needingConsent(before, after.state(), dependencies, pruned));
    for (var running : Stacks.members(before, Kinds.SERVICE, stack.getSpec().getName()).values()) {
      var was = running.getSpec();
      var next = after.state().serviceByName(was.getName());
      if (next != null && !next.getSpec().equals(was)) {
        losses.addAll(endedMaintenance(was, after.state()));
        if (stored != null && !isRollback) {
          var changes = RevisionDiff.between(after.state(), was, next.getSpec());
          losses.addAll(undoneEdits(before, stored, was.getName(), changes));
        }
      }
    }
    return losses;
  }

  /// Whether an unfinished deployment was admitted with the same volumes and constraints for this
  /// service, but has not created it. The services that it did create may have data by now.
  private static boolean isStillToBeCreated(ClusterState state, Stack stack, ServiceSpec spec) {
    if (state.serviceByName(spec.getName()) != null
        || stack.getRevisionsCount() == 0
        || Stacks.latest(stack).getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
      return false;
    }
    var was =
        spec(Stacks.definition(state, Stacks.latest(stack)), spec.getName()).getTaskTemplate();
    var is = spec.getTaskTemplate();
    return was.getPlacement().getConstraintsList().equals(is.getPlacement().getConstraintsList())
        && VolumeLocator.volumesOf(was).equals(VolumeLocator.volumesOf(is));
  }

  /// The dry run has taken the ports out of the revision that the service's tasks still run.
  private static void restorePorts(Service running, TrialState after) throws Rejection {
    var next = after.state().service(running.getId());
    if (next == null || running.getSpec().getEndpointSpec().getPortsCount() == 0) {
      return;
    }
    var restored = next.toBuilder();
    for (var revision : restored.getRevisionsBuilderList()) {
      if (revision.getVersion() == running.getSpecVersion()) {
        revision.setEndpoint(running.getSpec().getEndpointSpec());
      }
    }
    if (!restored.build().equals(next)) {
      after.apply(List.of(ChangeSets.update(restored.build())));
    }
  }

  private static Map<String, Set<String>> dependencies(ClusterState state, Stack stack) {
    var dependencies = new HashMap<String, Set<String>>();
    for (var service : Stacks.definition(state, Stacks.latest(stack)).getServicesList()) {
      dependencies.put(
          service.getSpec().getName(),
          service.getDependsOnList().stream()
              .map(Dependency::getService)
              .collect(Collectors.toSet()));
    }
    return dependencies;
  }

  /// Adds the losses to an answer, and to its warnings.
  static DeployStackResponse.Builder tell(DeployStackResponse.Builder answer, List<Loss> losses) {
    return answer.addAllLosses(losses).addAllWarnings(Losses.texts(losses));
  }

  private static List<Loss> endedMaintenance(ServiceSpec was, ClusterState after) {
    var reopened = inMaintenance(was);
    after.services().values().stream()
        .filter(service -> !service.getPendingDelete())
        .forEach(service -> reopened.removeAll(inMaintenance(service.getSpec())));
    return reopened.stream()
        .map(address ->
            Losses.of(
                LossType.LOSS_TYPE_MAINTENANCE,
                address,
                "service %s: this ends the maintenance of %s",
                was.getName(),
                address))
        .toList();
  }

  private static Set<String> inMaintenance(ServiceSpec spec) {
    return spec.getRoutesList().stream()
        .filter(Route::hasMaintenance)
        .map(Routes::address)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /// The edits are the difference between the latest revision and the last one from a file.
  private static List<Loss> undoneEdits(
      ClusterState state, Stack stack, String service, List<FieldChange> changes) {
    var fromFile =
        stack.getRevisionsList().reversed().stream()
            .filter(revision -> !revision.getEdited())
            .findFirst()
            .orElse(stack.getRevisions(0));
    var edited =
        SpecDiff.between(
                spec(Stacks.definition(state, fromFile), service),
                spec(Stacks.definition(state, Stacks.latest(stack)), service))
            .stream()
            .map(FieldChange::getPath)
            .collect(Collectors.toSet());
    var undone =
        changes.stream()
            .map(FieldChange::getPath)
            .filter(path -> edited.contains(path) && !path.endsWith("].SecretID"))
            .toList();
    return undone.isEmpty()
        ? List.of()
        : List.of(
            Losses.of(
                LossType.LOSS_TYPE_EDIT,
                service,
                "service %s: this undoes edits that the file lacks: %s",
                service,
                UserText.some(undone, PATHS_NAMED)));
  }

  private static ServiceSpec spec(StackDefinition definition, String service) {
    return definition.getServicesList().stream()
        .map(each -> each.getSpec())
        .filter(spec -> spec.getName().equals(service))
        .findFirst()
        .orElse(ServiceSpec.getDefaultInstance());
  }
}
