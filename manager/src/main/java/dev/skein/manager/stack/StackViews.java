package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.CopyJobs;
import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackHistory;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StackSummary;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/// Answers questions about stacks, including those that only Docker's client has deployed. Pure.
public final class StackViews {
  /// Tells clients of release 0.9.0 to convert a Compose file with the current defaults.
  private static final int DEFAULTS_LEVEL = 7;

  private StackViews() {}

  /// The stacks that the caller sees.
  public static StackList list(ReadScope scope) {
    var state = scope.state();
    var stacks = new TreeMap<String, StackSummary.Builder>();
    Function<String, StackSummary.Builder> named =
        name -> StackSummary.newBuilder().setName(name).setDefaultsLevel(DEFAULTS_LEVEL);
    Stacks.counts(state, Kinds.SERVICE)
        .forEach((name, count) -> stacks.computeIfAbsent(name, named).setServices(count));
    var services =
        state.services().values().stream()
            .filter(service -> !service.hasOneOff() && !service.getPendingDelete())
            .collect(Collectors.groupingBy(service -> Stacks.owner(service.getSpec())));
    for (var stack : state.objects(Kinds.STACK).values()) {
      var latest = Stacks.latest(stack);
      var summary = stacks.computeIfAbsent(stack.getSpec().getName(), named);
      if (stack.hasExpiry()) {
        summary.setExpiry(stack.getExpiry());
      }
      summary
          .addAllCommits(
              Commits.ofStack(state, stack, services.getOrDefault(summary.getName(), List.of())))
          .setRevision(latest.getNumber())
          .setCopyOf(stack.getCopyOf().getStack())
          .setState(latest.getState())
          .setUpdatedAt(stack.getUpdatedAt());
    }
    var list = StackList.newBuilder().setDefaultsLevel(DEFAULTS_LEVEL);
    stacks.keySet().removeIf(name -> !scope.seesStack(name));
    stacks.values().forEach(list::addStacks);
    return list.build();
  }

  /// Returns the status of a revision, as the caller may read it.
  public static StackStatus status(ReadScope scope, StackRequest request, Instant now)
      throws Rejection {
    var state = scope.state();
    var stack = stack(scope, request.getName());
    var revision =
        request.getRevision() == 0 ? Stacks.latest(stack) : revision(stack, request.getRevision());
    var status =
        StackStatus.newBuilder()
            .setName(request.getName())
            .setRevision(revision.getNumber())
            .setState(revision.getState())
            .addAllServices(revision.getServicesList())
            .addAllCopied(CopyJobs.describe(state, revision.getCopy()))
            .setFailedTaskId(revision.getFailedTaskId())
            .setRollbackRevision(revision.getRollbackRevision());
    for (var service : Stacks.definition(state, revision).getServicesList()) {
      if (service.getDependsOnCount() > 0) {
        var name = ServiceSpec.newBuilder().setName(service.getSpec().getName());
        status.addOrder(service.toBuilder().setSpec(name));
      }
    }
    switch (revision.getState()) {
      case DEPLOYMENT_STATE_DEPLOYING ->
          status
              .clearServices()
              .addAllServices(new DeploymentTracker(state, stack, now).statuses());
      case DEPLOYMENT_STATE_FAILED -> status.setMessage(revision.getMessage());
      case DEPLOYMENT_STATE_SUPERSEDED ->
          status.setMessage("revision %d has taken over".formatted(revision.getNumber() + 1));
      case DEPLOYMENT_STATE_DEPLOYED, DEPLOYMENT_STATE_UNSPECIFIED, UNRECOGNIZED -> {}
    }
    return scope.redacted(stack, status.build());
  }

  /// Returns the revisions, as the caller may read them.
  public static StackHistory pasted(ReadScope scope, String name) throws Rejection {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    var stack = stack(scope, name);
    if (!scope.mayChangeStack(name)) {
      throw Rejection.forbidden("stack %s is not one of yours", name);
    }
    return StackHistory.newBuilder().setPasted(stack.getPasted()).build();
  }

  public static StackHistory history(ReadScope scope, String name, Instant now) throws Rejection {
    var stack = stack(scope, name);
    var history = StackHistory.newBuilder();
    for (var revision : stack.getRevisionsList()) {
      var summary = history.addRevisionsBuilder();
      if (CheckpointSteps.isTaken(revision) && now.isBefore(CheckpointSteps.expiry(revision))) {
        summary.setCheckpointExpiresAt(Times.timestamp(CheckpointSteps.expiry(revision)));
      }
      if (revision.hasCommit()) {
        summary.setCommit(revision.getCommit());
      }
      summary
          .setUserMessage(revision.getUserMessage())
          .addAllRedeployments(revision.getRedeploymentsList())
          .setRevision(revision.getNumber())
          .setCreatedAt(revision.getCreatedAt())
          .setState(revision.getState())
          .setMessage(revision.getMessage())
          .setUser(revision.getUser())
          .setEdited(revision.getEdited())
          .setRestores(revision.getRestores());
    }
    return scope.redacted(stack, history.build());
  }

  private static Stack stack(ReadScope scope, String name) throws Rejection {
    if (!scope.seesStack(name)) {
      throw Rejection.notFound("stack %s not found", name);
    }
    return stack(scope.state(), name);
  }

  static Stack stack(ClusterState state, String name) throws Rejection {
    var stack = state.byName(Kinds.STACK, name);
    if (stack != null && stack.getSpec().getName().equals(name)) {
      return stack;
    }
    throw Stacks.counts(state, Kinds.SERVICE).containsKey(name)
        ? Rejection.precondition(
            "stack %s has no revisions: only \"skein stack deploy\" records them", name)
        : Rejection.notFound("stack %s not found", name);
  }

  static StackRevision revision(Stack stack, long number) throws Rejection {
    for (var revision : stack.getRevisionsList()) {
      if (revision.getNumber() == number) {
        return revision;
      }
    }
    throw Rejection.notFound(
        "stack %s has no revision %s: see \"skein stack history\"",
        stack.getSpec().getName(), Long.toUnsignedString(number));
  }

  /// Returns the revision to which a rollback returns, or 0 if a rollback would restore nothing.
  public static long rollbackRevision(Stack stack) {
    var good = StackRevisions.earlierGood(stack);
    var latest = Stacks.latest(stack);
    var hasFailed = latest.getState() == DeploymentState.DEPLOYMENT_STATE_FAILED;
    return good == null || (latest.getRestores() == good.getNumber() && !hasFailed)
        ? 0
        : good.getNumber();
  }
}
