package dev.skein.manager.service.protection;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;

/// Refuses a new protection that a running deployment would remove again. Its steps deploy exactly
/// what was reviewed when it began. Pure.
public final class PendingSteps {
  private PendingSteps() {}

  /// Checks a user's update of a service.
  ///
  /// @param service before the update
  /// @param after the state with the update
  public static void check(Service service, ClusterState after) throws Rejection {
    var spec = service.getSpec();
    var stack = after.byName(Kinds.STACK, Stacks.owner(Kinds.SERVICE, service));
    if (stack == null || !Stacks.hasStepsLeft(after, stack)) {
      return;
    }
    var revision = Stacks.latest(stack);
    var isPending =
        service.getDeployment().getRevision() != revision.getNumber()
            && Stacks.deployed(Stacks.definition(after, revision), revision).stream()
                .anyMatch(each -> each.getSpec().getName().equals(spec.getName()));
    var before = List.of(spec);
    if (isPending
        && !Protections.ofDeployment(after, before, List.of(), List.of(before)).notes().isEmpty()) {
      throw Rejection.precondition(
          "stack %s is deploying revision %d, which would undo this protection of service %s: wait"
              + " until the deployment has ended",
          stack.getSpec().getName(), revision.getNumber(), spec.getName());
    }
  }
}
