package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.SharedStorage;
import dev.skein.manager.stack.copy.StackKeys;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;

/// Refuses the deployments and rollbacks that would harm a running copy or a copy's source. Pure.
final class CopyGuards {
  private CopyGuards() {}

  /// A revision that took over would leave services stopped, or start them on empty volumes or with
  /// the wrong secrets.
  ///
  /// @param copies whether the new revision makes a copy too
  static void requireNoOtherCopy(ClusterState state, Stack stack, boolean copies) throws Rejection {
    if (stack.getRevisionsCount() == 0 || !StackCopies.isCopying(Stacks.latest(stack))) {
      return;
    }
    var name = stack.getSpec().getName();
    var copy = Stacks.latest(stack).getCopy();
    if (copy.getStopping()) {
      throw Rejection.precondition(
          "stack %s is switching to the data of stack %s, and waits for %s: try again after that",
          name, copy.getFrom().getStack(), Stacks.latest(stack).getAwaited());
    } else if (!copies && Stacks.members(state, Kinds.SERVICE, name).isEmpty()) {
      throw Rejection.precondition(
          "stack %1$s is getting the data of stack %2$s: wait, or end that with \"skein stack rm"
              + " %1$s\"",
          name, copy.getFrom().getStack());
    }
  }

  /// Swapped names would replace production's data, in a script without a question.
  static void requireNotSwapped(ClusterState state, String source, String target) throws Rejection {
    if (StackCopies.lineage(state, source).contains(target)
        && !Stacks.members(state, Kinds.SERVICE, target).isEmpty()) {
      throw Rejection.precondition(
          "stack %1$s is a copy of stack %2$s, so it can't replace the data of %2$s. To refresh the"
              + " copy, use \"--data-from %2$s %1$s\"; to return %2$s to earlier data, use \"skein"
              + " volume restore\"",
          source, target);
    }
  }

  /// Refuses a copy's specs that begin to use its source's storage.
  static void requireSeparate(ClusterState state, Stack stack, List<ServiceSpec> specs)
      throws Rejection {
    var keys = new StackKeys(stack.getCopyOf().getStack(), stack.getSpec().getName());
    var problems = new StackErrors();
    SharedStorage.report(state, keys, List.of(), specs, false, problems::add);
    problems.throwAny();
  }
}
