package dev.skein.manager.stack;

import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_DONE;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_STARTING;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_VERIFYING;

import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;

/// Ends the failure of a deployment once users have rolled back its failed services one by one, and
/// those are healthy. A new revision then records the stack as it runs. Pure.
final class ManualRecovery {
  private ManualRecovery() {}

  static boolean mayFollow(Stack stack) {
    return Stacks.latest(stack).getState() == DeploymentState.DEPLOYMENT_STATE_FAILED
        && stack.getHeldRoutesCount() == 0
        && !stack.getExpiry().getReached();
  }

  /// Returns the changes that record the revision, or none if the failure stands.
  static List<Change> step(
      ClusterState state, Stack stack, IdSource ids, Instant now, List<Wakeup> wakes) {
    var isAnyRolledBack = false;
    for (var status : Stacks.latest(stack).getServicesList()) {
      var hasFailed = status.getState() == STACK_SERVICE_STATE_FAILED;
      if (!hasFailed && status.getState() != STACK_SERVICE_STATE_STARTING) {
        continue;
      }
      var service = state.serviceByName(status.getName());
      if (service == null || (hasFailed && !isRolledBack(service))) {
        return List.of();
      }
      var health = new DependencyHealth(state, service, now);
      if (health.state() == STACK_SERVICE_STATE_VERIFYING && health.stableIn().isPositive()) {
        wakes.add(new Wakeup(new DirtyKey.OfStacks(), now.plus(health.stableIn())));
      }
      if (health.state() != STACK_SERVICE_STATE_DONE) {
        return List.of();
      }
      isAnyRolledBack |= isRolledBack(service);
    }
    return isAnyRolledBack ? recording(state, stack, ids, now) : List.of();
  }

  /// A rollback uses up the previous spec. After an automatic one, nobody has seen the failure yet.
  private static boolean isRolledBack(Service service) {
    return service.getSpecVersion() > service.getDeployment().getSpecVersion()
        && !service.hasPreviousSpec()
        && !UpdateStates.hasRolledBackByItself(service);
  }

  private static List<Change> recording(
      ClusterState state, Stack stack, IdSource ids, Instant now) {
    var trial = new TrialState(state, now);
    try {
      var revision =
          StackRevision.newBuilder()
              .setMessage("the stack as rollbacks of its services have left it");
      trial.update(Kinds.STACK, RunningStack.recorded(trial, stack, ids.next(), revision));
      return trial.changes();
    } catch (Rejection _) {
      // The stack is too large for a revision, so its next deployment must end the failure.
      return List.of();
    }
  }
}
