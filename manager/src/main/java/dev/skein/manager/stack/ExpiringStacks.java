package dev.skein.manager.stack;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.Times;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// Sets a stack's expiry, and removes the stack at that time. Pure.
///
/// The first step only marks the expiry as reached, so it conflicts with a deployment that renews
/// it. The stack's object goes last, so a new leader finds what is left to do.
final class ExpiringStacks {
  private static final Duration LIFETIME_MAX = Duration.ofDays(365);

  private ExpiringStacks() {}

  /// The stack with the request's expiry. Only a new or an expiring stack can get one.
  static Stack renewed(ClusterState state, Stack stack, DeployStackRequest request, Instant now)
      throws Rejection {
    if (!request.hasExpiresAfter()) {
      return stack.toBuilder().clearExpiry().build();
    }
    var lifetime = Times.duration(request.getExpiresAfter());
    if (!lifetime.isPositive() || lifetime.compareTo(LIFETIME_MAX) > 0) {
      throw Rejection.invalid("a stack's expiry must be more than 0 and at most 365d");
    }
    var name = request.getName();
    var exists =
        stack.getRevisionsCount() > 0 || !Stacks.members(state, Kinds.SERVICE, name).isEmpty();
    if (exists && !stack.hasExpiry()) {
      throw Rejection.precondition(
          "stack %s exists and does not expire: to deploy it with --expires, remove it first",
          name);
    }
    var renewed = stack.toBuilder();
    renewed
        .getExpiryBuilder()
        .setAt(Times.timestamp(now.plus(lifetime)))
        .setVolumes(request.getExpireVolumes());
    Admission.requireKnown(state, renewed.build());
    return renewed.build();
  }

  /// The change with which the stack's removal begins. It ends a running deployment.
  static Change reached(Stack stack, boolean volumes, Instant now) {
    var ended = stack.toBuilder();
    ended.getExpiryBuilder().setAt(Times.timestamp(now)).setVolumes(volumes).setReached(true);
    if (Stacks.isDeploying(stack)) {
      ended
          .getRevisionsBuilder(stack.getRevisionsCount() - 1)
          .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
          .setMessage("the stack was removed during the deployment");
    }
    return ChangeSets.update(Kinds.STACK, ended.build());
  }

  /// The next step of the removal of a stack that has an expiry; empty while it waits.
  static List<Change> step(ClusterState state, Stack stack, Instant now, List<Wakeup> wakes) {
    var expiry = stack.getExpiry();
    var end = Times.instant(expiry.getAt());
    if (!expiry.getReached()) {
      if (!end.isAfter(now)) {
        return List.of(reached(stack, expiry.getVolumes(), now));
      }
      wakes.add(new Wakeup(new DirtyKey.OfStacks(), end));
      return List.of();
    }
    var name = stack.getSpec().getName();
    var services =
        state.services().values().stream()
            .filter(each -> Stacks.owner(Kinds.SERVICE, each).equals(name))
            .toList();
    if (services.stream()
        .filter(each -> !each.getPendingDelete())
        .anyMatch(each -> Times.instant(each.getCreatedAt()).isAfter(end))) {
      // Docker's client has deployed a new stack of this name.
      return StackRevisions.removal(stack);
    }
    var trial = new TrialState(state, now);
    try {
      var _ = ResourceSteps.removeAll(trial, name);
    } catch (Rejection tooLarge) {
      // Nobody could remove such a service. The other objects go, and the stack stays listed.
      return trial.changes();
    }
    var waits =
        expiry.getVolumes() && !(services.isEmpty() && StackVolumes.of(state, stack).isEmpty());
    return trial.changes().isEmpty() && !waits ? StackRevisions.removal(stack) : trial.changes();
  }
}
