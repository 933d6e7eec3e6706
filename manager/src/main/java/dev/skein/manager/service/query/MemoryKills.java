package dev.skein.manager.service.query;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/// Finds the services whose processes the kernel has killed for lack of memory, also if they run
/// again. Only tasks of the current revision count, so raising the limit ends the problem.
public final class MemoryKills {
  /// How long an ended task counts. A task that has survived the kill counts while it runs.
  private static final Duration RECENT = Duration.ofHours(24);

  private static final long MIB = 1 << 20;

  private MemoryKills() {}

  public static List<Problem> of(Observation seen) {
    var survivors =
        seen.stats().values().stream()
            .flatMap(stats -> stats.getOutlook().getMemoryKilledTaskIdsList().stream())
            .collect(Collectors.toSet());
    var from = seen.now().minus(RECENT);
    var problems = new ArrayList<Problem>();
    for (var service : seen.state().services().values()) {
      var tasks = seen.state().tasksOfService(service.getId());
      if (!ServiceStates.getsTasks(service) || tasks.stream().noneMatch(TaskStates::wantsToRun)) {
        continue;
      }
      tasks.stream()
          .filter(task ->
              survivors.contains(task.getId())
                  || (task.getStatus().getErrCode() == TaskCode.TASK_CODE_MEMORY_KILL
                      && Times.instant(task.getUpdatedAt()).isAfter(from)))
          .filter(task -> SpecRevisions.isCurrent(service, task))
          .max(Comparator.comparing(Task::getUpdatedAt, Times::compare))
          .ifPresent(last -> problems.add(problem(seen.state(), service, last)));
    }
    return problems;
  }

  private static Problem problem(ClusterState state, Service service, Task last) {
    var name = service.getSpec().getName();
    var where = NodeNames.ofId(state, last.getNodeId());
    var limit =
        SpecRevisions.current(service).getTask().getResources().getLimits().getMemoryBytes();
    var mebibytes = Math.ceilDiv(limit, MIB);
    var cause =
        "The kernel killed a process of service %s on node %s for lack of memory. %s"
            .formatted(
                name,
                where,
                limit > 0
                    ? "Its limit is " + mebibytes + " MiB."
                    : "It has no limit, so the node ran out.");
    var repair =
        limit > 0
            ? "Raise the limit: \"skein service update --limit-memory %dm %s\"."
                .formatted(2 * mebibytes, name)
            : "See \"skein node top %s\", and reserve what it needs: \"skein service update --reserve-memory SIZE %s\"."
                .formatted(where, name);
    return Problems.degraded(ProblemType.PROBLEM_TYPE_MEMORY_KILLS, "service", name, cause, repair)
        .setService(name)
        .build();
  }
}
