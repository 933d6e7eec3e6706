package dev.skein.manager.stack.state;

import dev.skein.model.stack.CommitText;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.Redeployment;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Finds the Git commits that tasks and stacks run. An unknown commit has no id. Pure.
///
/// A service keeps the commit that last changed its tasks, so that a new commit alone updates
/// nothing. A stack's definition has the latest commit that yields each service's spec.
public final class Commits {
  private Commits() {}

  /// Returns the commit of the deployment that produced the task's spec, as `3f2a9c1d` or
  /// `3f2a9c1d-dirty`, or an empty string if it is unknown. Reads only the task's service.
  public static String of(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return service == null ? "" : CommitText.shortId(ofTask(service, task));
  }

  private static GitCommit ofTask(Service service, Task task) {
    if (SpecRevisions.isCurrent(service, task)) {
      return service.getCommit();
    }
    return service.getRevisionsList().stream()
        .filter(revision -> revision.getVersion() == task.getSpecVersion())
        .map(SpecRevision::getCommit)
        .findFirst()
        .orElse(GitCommit.getDefaultInstance());
  }

  /// Returns the latest commit that is known to yield the service's spec, without its subject.
  public static GitCommit ofService(ClusterState state, Stack stack, Service service) {
    var mark = service.getDeployment();
    for (var revision : stack.getRevisionsList().reversed()) {
      if (revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
        return defined(state, revision, service);
      }
      if (mark.getStackId().equals(stack.getId()) && mark.getRevision() == revision.getNumber()) {
        // A failed update may have been rolled back since.
        return mark.getSpecVersion() == service.getSpecVersion()
            ? defined(state, revision, service)
            : service.getCommit();
      }
    }
    return service.getCommit();
  }

  private static GitCommit defined(ClusterState state, StackRevision revision, Service service) {
    // A rollback of the service may have undone the revision's changes.
    var isRolledBack =
        !service.hasPreviousSpec()
            && service.getDeployment().getRevision() == revision.getNumber()
            && service.getSpecVersion() > service.getDeployment().getSpecVersion();
    for (var defined : Stacks.definition(state, revision).getServicesList()) {
      if (defined.getSpec().getName().equals(service.getSpec().getName())
          && !isRolledBack
          && ServiceCommits.runSameCode(defined.getSpec(), service.getSpec())) {
        return defined.getCommit();
      }
    }
    return service.getCommit();
  }

  /// Returns the distinct commits of a stack's services, and of the tasks that an update has not
  /// replaced yet. The list is empty if none of them is known.
  public static List<GitCommit> ofStack(
      ClusterState state, Stack stack, Collection<Service> services) {
    var commits = new LinkedHashSet<GitCommit>();
    for (var service : services) {
      commits.add(ofService(state, stack, service));
      if (service.getRevisionsCount() > 0) {
        state.tasksOfService(service.getId()).stream()
            .filter(task -> TaskStates.isRunning(task) && !SpecRevisions.isCurrent(service, task))
            .forEach(task -> commits.add(ofTask(service, task)));
      }
    }
    return commits.equals(Set.of(GitCommit.getDefaultInstance()))
        ? List.of()
        : commits.stream().map(commit -> withSubject(stack, commit)).toList();
  }

  /// Returns the last commit that was deployed as this revision.
  public static GitCommit ofRevision(StackRevision revision) {
    return recorded(revision).reduce((_, later) -> later).orElse(GitCommit.getDefaultInstance());
  }

  /// Adds the subject, if the stack's history still has it.
  public static GitCommit withSubject(Stack stack, GitCommit commit) {
    return stack.getRevisionsList().stream()
        .flatMap(Commits::recorded)
        .filter(known -> known.getId().equals(commit.getId()))
        .findFirst()
        .map(known -> commit.toBuilder().setSubject(known.getSubject()).build())
        .orElse(commit);
  }

  private static Stream<GitCommit> recorded(StackRevision revision) {
    return Stream.concat(
            Stream.of(revision.getCommit()),
            revision.getRedeploymentsList().stream().map(Redeployment::getCommit))
        .filter(commit -> !commit.getId().isEmpty());
  }
}
