package dev.skein.manager.node.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_LAN_DOWN;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.network.Lans;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// Finds the nodes whose running tasks have lost a LAN, because its parent is gone or has no
/// carrier. Pure.
public final class LanParentProblems {
  private LanParentProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var problems = new ArrayList<Problem>();
    for (var network : state.objects(Kinds.NETWORK).values()) {
      var spec = network.getSpec();
      for (var node : Lans.isLan(spec) ? state.nodes().values() : List.<Node>of()) {
        var lack = Lans.lack(spec, node.getDescription());
        if (lack != null && !NodeStates.isDown(node) && isUsed(state, network, node)) {
          var name = NodeNames.of(node);
          var cause =
              "The tasks on node %s are cut off from LAN network %s: %s."
                  .formatted(name, spec.getName(), lack);
          var repair =
              "Check the cable and \"ip link\" there, or move them with \"skein node update --availability drain %s\"."
                  .formatted(name);
          problems.add(
              Problems.failing(PROBLEM_TYPE_LAN_DOWN, "node", name, cause, repair).build());
        }
      }
    }
    return problems;
  }

  private static boolean isUsed(ClusterState state, Network network, Node node) {
    return Stream.concat(
            state.tasksOfNode(node.getId()).stream()
                .filter(TaskStates::isRunning)
                .flatMap(task -> task.getAttachmentsList().stream()),
            node.getContainerAttachmentsList().stream().map(each -> each.getAttachment()))
        .anyMatch(attachment -> attachment.getNetworkId().equals(network.getId()));
  }
}
