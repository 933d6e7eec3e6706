package dev.skein.manager.query;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// Finds the task in which a user wants to run a command.
public final class ExecTarget {
  private ExecTarget() {}

  /// Prefers a task that is to go on running.
  ///
  /// @param ref `SERVICE` for its first running task, `SERVICE.SLOT`, `SERVICE.NODE`, or a task's
  ///   id
  /// @throws Rejection if there is no such task, or it does not run
  public static Task find(ReadScope scope, String ref) throws Rejection {
    return candidates(scope, ref).stream()
        .filter(task ->
            task.getStatus().hasContainerStatus()
                && !TaskStates.isTerminal(task.getStatus().getState()))
        .min(
            Comparator.comparing(Task::getDesiredState)
                .thenComparingInt(Task::getSlot)
                .thenComparing(Task::getId))
        .orElseThrow(() ->
            Rejection.precondition(
                "%s has no running task: see \"skein service ps SERVICE\"", ref));
  }

  /// The only task of a one-off run.
  public static Task ofRun(ReadScope scope, String ref) throws Rejection {
    var run = ObjectLookup.service(scope, ref);
    return scope.state().tasksOfService(run.getId()).stream()
        .filter(_ -> run.hasOneOff())
        .findFirst()
        .orElseThrow(() -> Rejection.notFound("run %s not found", ref));
  }

  private static Collection<Task> candidates(ReadScope scope, String ref) throws Rejection {
    var state = scope.state();
    var named = state.serviceByName(ref);
    if (named != null && scope.sees(named)) {
      return state.tasksOfService(named.getId());
    }
    var dot = ref.indexOf('.');
    if (dot < 0) {
      return state.tasks().valuesWithPrefix(ref).stream().anyMatch(scope::sees)
          ? List.of(ObjectLookup.task(scope, ref))
          : state.tasksOfService(ObjectLookup.service(scope, ref).getId());
    }
    var service = ObjectLookup.service(scope, ref.substring(0, dot)).getId();
    var place = ref.substring(dot + 1);
    return place.matches("[0-9]{1,9}")
        ? state.tasksOfSlot(service, Integer.parseInt(place))
        : state.tasksOfServiceOnNode(service, ObjectLookup.node(state, place).getId());
  }
}
