package dev.skein.manager.stack;

import static dev.skein.proto.v1.StackAction.STACK_ACTION_UPDATE;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.stack.StackAdmission.Decision;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentMark;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decides one edit of a service or a secret on one state. The edit is the mutation of `service
/// update` or `secret update`, so it has their rules and rights, and leaves all else as it runs. In
/// a stack with revisions, the same commit begins a revision whose steps are taken already.
final class EditAdmission {
  private final ClusterState state;
  private final IdSource ids;
  private final Principal principal;
  private final Instant now;
  private final DeployStackResponse.Builder answer = DeployStackResponse.newBuilder();

  /// The services for which the revision waits.
  private final List<String> watched = new ArrayList<>();

  EditAdmission(ClusterState state, IdSource ids, Principal principal, Instant now) {
    this.state = state;
    this.ids = ids;
    this.principal = principal;
    this.now = now;
  }

  Decision edit(EditServiceRequest request) throws Rejection {
    var service = ObjectLookup.service(ReadScope.of(principal, state), request.getRef());
    var spec = EditedSpec.of(service.getSpec(), request);
    var update = UpdateServiceRequest.newBuilder().setRef(service.getId()).setSpec(spec);
    var mutation = new Mutation.UpdateService(update.build(), now);
    return decide(mutation, Stacks.owner(Kinds.SERVICE, service), request.getSeenIndex());
  }

  Decision edit(EditSecretRequest request) throws Rejection {
    var secret =
        ObjectLookup.object(ReadScope.of(principal, state), Kinds.SECRET, request.getRef());
    var name = secret.getSpec().getName();
    if (request.getData().isEmpty()) {
      throw Rejection.invalid("the new value of secret %s is empty", name);
    }
    requireSeen("secret " + name, secret.getVersion().getIndex(), request.getSeenIndex());
    if (!request.getData().equals(secret.getSpec().getData())) {
      answer.addChanges(
          DeploymentDryRun.change(Kinds.SECRET, name, STACK_ACTION_UPDATE)
              .addFields(SpecDiff.change("Data", "(hidden)", "(hidden, changed)")));
    }
    var version = secret.toBuilder();
    version.getSpecBuilder().setData(request.getData());
    var update = UpdateObjectRequest.newBuilder().setRef(secret.getId());
    update.getObjectBuilder().setSecret(version);
    var mutation = new Mutation.UpdateObject(update.build(), ids.next(), now);
    return decide(mutation, Stacks.owner(Kinds.SECRET, secret), request.getSeenIndex());
  }

  static void requireSeen(String subject, long changedAt, long seenAt) throws Rejection {
    if (seenAt > 0 && changedAt > seenAt) {
      throw Rejection.precondition(
          "%s has changed since the difference was shown, so nothing was done: look at it again",
          subject);
    }
  }

  /// @param owner the edited object's stack; empty if it has none
  private Decision decide(Mutation mutation, String owner, long seenAt) throws Rejection {
    var admitted = TrialState.ADMISSION.admit(state, principal, mutation);
    answer.setSeenIndex(state.index()).addAllWarnings(admitted.warnings());
    answer.addAllLosses(admitted.losses());
    var found = state.byName(Kinds.STACK, owner);
    var stack = found != null && found.getSpec().getName().equals(owner) ? found : null;
    var trial = new TrialState(state, now);
    if (stack != null) {
      stack = withDrift(trial, stack);
    }
    for (var change : admitted.changes()) {
      var before = state.service(change.getUpdate().getService().getId());
      if (before == null) {
        trial.apply(List.of(change));
        continue;
      }
      var name = before.getSpec().getName();
      requireSeen("service " + name, before.getSpecIndex(), seenAt);
      var after = adjusted(before, change.getUpdate().getService(), stack);
      trial.update(Kinds.SERVICE, after);
      var fields = RevisionDiff.between(state, before.getSpec(), after.getSpec());
      if (!fields.isEmpty()) {
        var update = DeploymentDryRun.change(Kinds.SERVICE, name, STACK_ACTION_UPDATE);
        DeploymentDryRun.addTasks(update, state, trial.state(), before, false);
        answer.addChanges(update.addAllFields(fields));
      }
    }
    if (answer.getChangesCount() == 0) {
      return new Decision(answer.clearWarnings().clearLosses().build(), List.of());
    }
    if (stack != null) {
      addRevision(trial, stack, owner);
    }
    var decision = new Decision(answer.build(), trial.changes());
    if (decision.nextSet().size() < decision.changes().size()) {
      throw Rejection.exhausted("the change is too large for one commit: deploy it from the file");
    }
    return decision;
  }

  /// Changes by `service update` get a revision of their own, so that a rollback of the edit keeps
  /// them.
  private Stack withDrift(TrialState trial, Stack stack) throws Rejection {
    var latest = Stacks.latest(stack);
    var isSettled =
        latest.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED
            || (Stacks.isDeploying(stack) && latest.getEdited() && latest.getRestores() == 0);
    if (!isSettled
        || Stacks.definition(state, latest).getServicesList().stream()
            .noneMatch(wanted ->
                new ServiceDeployStep(state, stack, wanted, _ -> false, now).hasDrifted())) {
      return stack;
    }
    var revision =
        StackRevision.newBuilder()
            .setEdited(true)
            .setMessage("the stack as updates of its services had left it");
    return RunningStack.recorded(trial, stack, ids.next(), revision);
  }

  /// Keeps a completed job from running again, and marks a service that the revision waits for.
  private Service adjusted(Service before, Service after, @Nullable Stack stack) {
    var service = after.toBuilder();
    var name = before.getSpec().getName();
    var health = new DependencyHealth(state, before, now);
    var beginsRun = JobRuns.iteration(after) != JobRuns.iteration(before);
    if (beginsRun && health.hasCompleted() && !before.getStopped()) {
      service.getJobStatusBuilder().setWaiting(true);
      answer.addWarnings("job " + name + " has completed, and does not run again for this change");
    } else if (beginsRun) {
      answer.addWarnings("job " + name + " begins a new run with this change");
    }
    if (stack != null
        && Stacks.owner(Kinds.SERVICE, before).equals(stack.getSpec().getName())
        && (beginsRun || !JobRuns.isJob(before))) {
      watched.add(name);
      service.setDeployment(
          DeploymentMark.newBuilder()
              .setStackId(stack.getId())
              .setRevision(Stacks.latest(stack).getNumber() + 1)
              .setSpecVersion(after.getSpecVersion())
              .setRestarts(
                  after.getSpecVersion() == before.getSpecVersion() ? health.restarts() : 0));
    }
    return service.build();
  }

  /// Adds a revision with the stack as it runs after the edit.
  private void addRevision(TrialState trial, Stack stack, String name) throws Rejection {
    StackAdmission.requireNotRemoved(state, stack);
    var latest = Stacks.latest(stack);
    // Only an edit has no steps left that the next revision would drop.
    if (Stacks.isDeploying(stack) && (!latest.getEdited() || latest.getRestores() > 0)) {
      throw Rejection.precondition(
          "stack %s is deploying revision %d: wait until that has ended", name, latest.getNumber());
    }
    if (latest.getState() == DeploymentState.DEPLOYMENT_STATE_FAILED && !latest.getEdited()) {
      answer.addWarnings(
          "the deployment of revision %d has failed, and this change does not complete it"
              .formatted(latest.getNumber()));
    }
    var definition = RunningStack.definition(trial.state(), stack, now);
    var untouched = new ArrayList<>(definition.getUntouchedList());
    untouched.removeAll(watched);
    definition.setId(ids.next()).clearUntouched().addAllUntouched(untouched);
    trial.apply(List.of(ChangeSets.create(Kinds.STACK_DEFINITION, definition.build())));
    var revision =
        new StackAdmission(ids, principal, now)
            .signed(StackRevision.newBuilder())
            .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYING)
            .setDefinitionId(definition.getId())
            .setTimeout(Times.proto(StackRevisions.TIMEOUT))
            .setPrepared(true)
            .setEdited(true)
            .setMessage("edit: " + StackAdmission.summary(answer.getChangesList()));
    DeploymentSource.inheritCommit(stack, definition, revision);
    trial.update(
        Kinds.STACK,
        StackRevisions.begun(StackRevisions.withCompleted(state, stack), revision, now));
    answer.setRevision(revision.getNumber());
  }
}
