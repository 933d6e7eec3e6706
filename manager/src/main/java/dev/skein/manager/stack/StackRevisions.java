package dev.skein.manager.stack;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.Routes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackCopy;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Begins and ends the revisions of a stack. Pure.
final class StackRevisions {
  static final int REVISIONS_KEPT = 10;
  static final Duration TIMEOUT = Duration.ofMinutes(10);

  /// Keep the stack's object small, whatever tasks report.
  private static final int MESSAGE_CHARACTERS = 1_000;

  private static final int SERVICE_MESSAGES = 20;

  private StackRevisions() {}

  /// The stack with one more revision, which supersedes a running deployment.
  static Stack begun(Stack stack, StackRevision.Builder next, Instant now) {
    var revisions = new ArrayList<StackRevision>();
    for (var revision : stack.getRevisionsList()) {
      // Only a deployment needs the removals and rights, and only those who wait for it the
      // services.
      var kept = revision.toBuilder().clearRemovals().clearDeployer();
      if (revision.getNumber() != Stacks.latest(stack).getNumber()) {
        kept.clearServices();
        if (kept.hasCopy()) {
          kept.setCopy(StackCopy.newBuilder().setFrom(kept.getCopy().getFrom()));
        }
      }
      if (revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYING) {
        kept.setState(DeploymentState.DEPLOYMENT_STATE_SUPERSEDED);
      }
      revisions.add(kept.build());
    }
    var good = lastGood(revisions);
    revisions.add(
        next.setNumber(revisions.isEmpty() ? 1 : revisions.getLast().getNumber() + 1)
            .setCreatedAt(Times.timestamp(now))
            .build());
    var oldest = next.getNumber() - REVISIONS_KEPT;
    revisions.removeIf(revision -> revision.getNumber() <= oldest && !revision.equals(good));
    return stack.toBuilder().clearRevisions().addAllRevisions(revisions).build();
  }

  /// Notes in a successful latest revision which services have completed with its specs.
  static Stack withCompleted(ClusterState state, Stack stack) {
    if (stack.getRevisionsCount() == 0
        || Stacks.latest(stack).getState() != DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
      return stack;
    }
    var names = new TreeSet<>(Stacks.latest(stack).getCompletedList());
    for (var service : Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName()).values()) {
      var tasks =
          state.tasksOfService(service.getId()).stream().filter(TaskStates::wantsToRun).toList();
      if (!JobRuns.isJob(service)
          && service.getSpecVersion() == service.getDeployment().getSpecVersion()
          && !tasks.isEmpty()
          && tasks.stream().allMatch(task -> ServiceStates.hasCompleted(service, task))) {
        names.add(service.getSpec().getName());
      }
    }
    return withLatest(
        stack, Stacks.latest(stack).toBuilder().clearCompleted().addAllCompleted(names));
  }

  /// The last successful revision before the latest one.
  static @Nullable StackRevision earlierGood(Stack stack) {
    return lastGood(stack.getRevisionsList().subList(0, stack.getRevisionsCount() - 1));
  }

  static @Nullable StackRevision lastGood(List<StackRevision> revisions) {
    return revisions.reversed().stream()
        .filter(each -> each.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED)
        .findFirst()
        .orElse(null);
  }

  /// A revision that restores `target`.
  static StackRevision.Builder restoring(StackRevision target, RollbackDefinition restored) {
    var timeout = Times.duration(target.getTimeout());
    return DeploymentSource.setCommit(StackRevision.newBuilder(), Commits.ofRevision(target))
        .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYING)
        .setDefinitionId(restored.definition().getId())
        .setRestores(target.getNumber())
        .setEdited(target.getEdited())
        .setMessage("rollback to revision " + target.getNumber())
        .setTimeout(Times.proto(timeout.compareTo(TIMEOUT) > 0 ? timeout : TIMEOUT))
        .addAllRemovals(restored.removals())
        .addAllCompleted(target.getCompletedList())
        .setPrune(true)
        .setKeepsJobs(target.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED);
  }

  /// Removes the stack with its history.
  static List<Change> removal(Stack stack) {
    return Stream.concat(
            Stream.of(ChangeSets.remove(Kinds.STACK, stack.getId(), stack.getVersion())),
            stack.getRevisionsList().stream()
                .map(StackRevision::getDefinitionId)
                .distinct()
                .map(id -> ChangeSets.remove(Kinds.STACK_DEFINITION, id)))
        .toList();
  }

  static Stack withLatest(Stack stack, StackRevision.Builder revision) {
    return stack.toBuilder().setRevisions(stack.getRevisionsCount() - 1, revision).build();
  }

  static Stack deployed(Stack stack, List<StackServiceStatus> services) {
    return withLatest(
        stack, ended(stack, services).setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED));
  }

  /// The stack whose deployment has failed, and waits for the outcome of other services.
  static Stack failing(Stack stack, List<StackServiceStatus> failed, Instant now) {
    return withLatest(stack, ended(stack, failed).setFailingSince(Times.timestamp(now)));
  }

  /// The stack after its deployment has failed, with the rollback if that was asked for.
  ///
  /// @param trial takes the rollback's definition
  static Stack failed(
      TrialState trial,
      Stack stack,
      DeploymentTracker.Failure failure,
      List<StackServiceStatus> services,
      IdSource ids) {
    var revision =
        ended(stack, services)
            .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
            .setMessage(
                SpecDiff.shortened(failure.message(), MESSAGE_CHARACTERS)
                    + data(stack)
                    + closed(stack))
            .setFailedTaskId(failure.taskId());
    if (!revision.getRollbackOnFailure() || hasChangedNothing(Stacks.latest(stack))) {
      return withLatest(stack, revision);
    }
    var good = earlierGood(stack);
    if (good == null) {
      return withLatest(
          stack,
          revision.setMessage(
              revision.getMessage() + "; there is no successful revision to roll back to"));
    }
    var restored = RollbackDefinition.of(trial.state(), stack, good, Set.of(), ids::next);
    try {
      if (restored.isNew(good)) {
        trial.create(Kinds.STACK_DEFINITION, restored.definition());
      }
    } catch (Rejection tooLarge) {
      var reason = "; the rollback can't be stored: " + tooLarge.getMessage();
      return withLatest(stack, revision.setMessage(revision.getMessage() + reason));
    }
    revision.setRollbackRevision(revision.getNumber() + 1);
    var rollback = restoring(good, restored).setUser(revision.getUser());
    rollback.setRecordsExceptions(revision.getRecordsExceptions());
    // Nobody gets an answer with warnings, so the history says what is kept.
    var told = Stream.concat(Stream.of(rollback.getMessage()), restored.notes().stream()).toList();
    rollback.setMessage(SpecDiff.shortened(String.join("; ", told), MESSAGE_CHARACTERS));
    if (revision.hasDeployer()) {
      rollback.setDeployer(revision.getDeployer());
    }
    return begun(withLatest(stack, revision), rollback, trial.now());
  }

  /// Whether the revision has not got beyond taking or copying a checkpoint.
  static boolean hasChangedNothing(StackRevision revision) {
    return !revision.getAwaited().isEmpty()
        && !revision.getRevert().getStopping()
        && !revision.getCopy().getSwitching();
  }

  private static String closed(Stack stack) {
    var held = stack.getHeldRoutesList().stream().map(Routes::address).toList();
    return held.isEmpty()
        ? ""
        : "; until a deployment guards it again, %s stays closed".formatted(UserText.some(held, 3));
  }

  /// Says how a failure of the latest revision leaves the stack's data.
  private static String data(Stack stack) {
    var revision = Stacks.latest(stack);
    var name = stack.getSpec().getName();
    if (hasChangedNothing(revision)) {
      return "; nothing was changed";
    } else if (revision.hasCopy() && !revision.getAwaited().isEmpty()) {
      return "; the stack is stopped, and gets the copied volumes when their nodes respond: then"
          + " repeat the command";
    } else if (revision.getAwaited().isEmpty()) {
      return CheckpointSteps.isTaken(revision)
          ? "; to return to the data from before it: skein stack rollback --checkpoint " + name
          : "";
    }
    return revision.getRevert().getSwitching()
        ? "; the stack is stopped, and some volumes may have returned: repeat the rollback"
        : "; the data is unchanged, and the stack is stopped: repeat the rollback, or run \"skein stack start %s\""
            .formatted(name);
  }

  private static StackRevision.Builder ended(Stack stack, List<StackServiceStatus> services) {
    var revision = Stacks.latest(stack).toBuilder().clearServices().clearFailingSince();
    var explained =
        services.stream()
            .filter(each -> !each.getMessage().isEmpty())
            .sorted(
                Comparator.comparing(
                    each -> each.getState() != StackServiceState.STACK_SERVICE_STATE_FAILED))
            .limit(SERVICE_MESSAGES)
            .toList();
    for (var service : services) {
      var isKept = explained.contains(service);
      revision.addServices(
          service.toBuilder()
              .setMessage(
                  isKept ? SpecDiff.shortened(service.getMessage(), MESSAGE_CHARACTERS) : ""));
    }
    return revision;
  }
}
