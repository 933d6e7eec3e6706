package dev.skein.manager.service.protection;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.RouteGuards;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Keeps users' changes from making a running deployment remove a protection. Its steps deploy
/// exactly what was reviewed when it began. Pure.
public final class PendingSteps {
  private PendingSteps() {}

  /// Checks a user's update of a service.
  ///
  /// @param service before the update
  /// @param after the state with the update
  public static void check(ClusterState state, Service service, ClusterState after)
      throws Rejection {
    var spec = service.getSpec();
    var stack = deploying(after, service);
    if (stack == null) {
      return;
    }
    var opened = opened(state, after, stack);
    if (opened != null) {
      throw Rejection.precondition(
          "stack %s is deploying revision %d, which would then leave %s less protected: wait until"
              + " the deployment has ended",
          stack.getSpec().getName(), Stacks.latest(stack).getNumber(), opened);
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

  /// A rollback must not wait for a deployment, so it ends one that would then open a path.
  public static List<Change> afterRollback(
      ClusterState state, Service service, ClusterState after) {
    var stack = deploying(after, service);
    return stack == null || opened(state, after, stack) == null
        ? List.of()
        : Stacks.interruption(stack, service.getSpec().getName(), "rolled back");
  }

  /// A removal ends a deployment that deploys the service, or whose steps might take over its paths
  /// without knowing how they were protected.
  public static List<Change> afterRemoval(ClusterState state, Service service) {
    var stack = deploying(state, service);
    return stack == null || service.getSpec().getRoutesCount() == 0
        ? Stacks.interruption(state, service)
        : Stacks.interruption(stack, service.getSpec().getName(), "removed");
  }

  private static @Nullable Stack deploying(ClusterState state, Service service) {
    var stack = state.byName(Kinds.STACK, Stacks.owner(Kinds.SERVICE, service));
    return stack != null && Stacks.hasStepsLeft(state, stack) ? stack : null;
  }

  /// Returns an address that the remaining steps would open only because of a change, or null.
  private static @Nullable String opened(ClusterState before, ClusterState after, Stack stack) {
    var present = RouteTable.of(after);
    var reviewed = goal(before, stack);
    var goal = goal(after, stack);
    for (var address : RouteTable.addresses(List.of(present, reviewed, goal))) {
      var now = present.serving(address);
      var last = goal.serving(address);
      if (now != null
          && !lost(now.route(), reviewed.serving(address)).containsAll(lost(now.route(), last))) {
        return address;
      }
    }
    return null;
  }

  private static Set<LossType> lost(Route was, RouteTable.@Nullable Entry is) {
    return is == null || is.route().hasRedirect() ? Set.of() : RouteGuards.lost(was, is.route());
  }

  /// The routes after the remaining steps.
  private static RouteTable goal(ClusterState state, Stack stack) {
    var revision = Stacks.latest(stack);
    var goal = RouteTable.withoutHeld(state, stack.getId());
    var pending = new ArrayList<ServiceSpec>();
    for (var wanted : Stacks.deployed(Stacks.definition(state, revision), revision)) {
      var running = state.serviceByName(wanted.getSpec().getName());
      if (running == null || running.getDeployment().getRevision() != revision.getNumber()) {
        goal.remove(wanted.getSpec().getName());
        pending.add(RouteLabels.expected(ServiceSpec.getDefaultInstance(), wanted.getSpec()));
      }
    }
    revision.getRemovalsList().forEach(goal::remove);
    pending.forEach(goal::add);
    return goal;
  }
}
