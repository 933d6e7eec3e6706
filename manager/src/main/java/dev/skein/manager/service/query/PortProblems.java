package dev.skein.manager.service.query;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.util.List;
import java.util.TreeMap;

/// Finds the services whose published ports turn many clients away. Pure.
public final class PortProblems {
  /// A node refuses many clients if it refuses at least one for this many that it accepts.
  private static final int ACCEPTED_MAX = 3;

  private PortProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var byService = new TreeMap<String, Problem>();
    for (var node : state.nodes().values()) {
      var stats = seen.stats().get(node.getId());
      if (stats == null) {
        continue;
      }
      for (var traffic : stats.getServicesList()) {
        var service = state.service(traffic.getServiceId());
        var refused = traffic.getRefusedPerSecond();
        // A service without a running task is idle on purpose, or has a problem of its own.
        if (service != null
            && refused > 0
            && refused * ACCEPTED_MAX >= traffic.getConnectionsPerSecond()
            && state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isRunning)) {
          var name = service.getSpec().getName();
          byService.computeIfAbsent(name, _ -> problem(name, NodeNames.of(node)));
        }
      }
    }
    return List.copyOf(byService.values());
  }

  private static Problem problem(String service, String node) {
    var cause =
        "Node %s turns away clients of service %s: a published port is at a limit, or no replica accepts its target port."
            .formatted(node, service);
    var repair =
        "Check its ports in \"skein service inspect %1$s\", and correct them with \"skein service update --publish-add PORT %1$s\"."
            .formatted(service);
    return Problems.degraded(
            ProblemType.PROBLEM_TYPE_PORT_REFUSES, "service", service, cause, repair)
        .setService(service)
        .build();
  }
}
