package dev.skein.manager.node.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_MANAGER_UNREACHABLE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_CERTIFICATE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_MEMORY;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PROMOTION_STUCK;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;

/// Finds the nodes that are down, do not answer, or are about to fail. Pure.
public final class NodeProblems {
  private static final double MEMORY_SHARE_MAX = 0.95;

  /// A node renews its certificate long before only 1/CERTIFICATE_PARTS of its lifetime is left.
  private static final int CERTIFICATE_PARTS = 10;

  private static final String DOCTOR = "Run \"skein doctor\" there.";

  private NodeProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().nodes().values().stream()
        .flatMap(node -> (NodeStates.isDown(node) ? down(seen, node) : ofLive(seen, node)).stream())
        .toList();
  }

  /// A drained worker may be switched off, and so may a paused one without tasks, which is how a
  /// consolidation leaves it.
  public static boolean mayBeOff(Observation seen, Node node) {
    return !node.hasManagerStatus()
        && switch (node.getSpec().getAvailability()) {
          case NODE_AVAILABILITY_DRAIN -> true;
          case NODE_AVAILABILITY_PAUSE ->
              seen.state().tasksOfNode(node.getId()).stream()
                  .allMatch(task -> TaskStates.isTerminal(task.getStatus().getState()));
          default -> false;
        };
  }

  private static List<Problem> down(Observation seen, Node node) {
    if (mayBeOff(seen, node)) {
      return List.of();
    }
    var name = NodeNames.of(node);
    var description = node.getDescription();
    var refusal =
        description.hasPlatform() ? ClusterTunnel.refusal(seen.state(), description) : null;
    var why = refusal == null ? node.getStatus().getMessage() : refusal;
    var cause = "Node %s is down%s.".formatted(name, why.isEmpty() ? "" : ": " + why);
    var argument = NodeNames.inCommands(seen.state(), node);
    var isTooOld =
        description.hasPlatform() && FeatureLevels.refusalOfNode(FeatureLevels.level(node)) != null;
    var repair =
        "%s If it is gone for good, run %s\"skein node rm %s\"."
            .formatted(
                isTooOld
                    ? "Its release is too old for this cluster: install this release there, and"
                        + " reboot it."
                    : "Start its daemon, and run \"skein doctor\" there.",
                node.hasManagerStatus() ? "\"skein node demote " + argument + "\" and " : "",
                argument);
    return List.of(Problems.failing(PROBLEM_TYPE_NODE_DOWN, "node", name, cause, repair).build());
  }

  private static List<Problem> ofLive(Observation seen, Node node) {
    var name = NodeNames.of(node);
    var found = new ArrayList<Problem>();
    if (seen.isUnreachable(node)) {
      var cause = "Manager " + name + " does not answer the leader.";
      found.add(problem(PROBLEM_TYPE_MANAGER_UNREACHABLE, name, cause, DOCTOR));
    }
    if (!node.getManagerProblem().isEmpty()) {
      var cause = "Node %s is not a manager yet: %s.".formatted(name, node.getManagerProblem());
      found.add(problem(PROBLEM_TYPE_PROMOTION_STUCK, name, cause, DOCTOR));
    }
    var copy = node.getStatus().getCopyAddr();
    if (!copy.isEmpty()) {
      var cause =
          "The daemon at %s has a copy of the files of node %s, and is refused."
              .formatted(copy, name);
      var repair = "Run \"skein swarm leave --force\" at %s, and join it anew.".formatted(copy);
      found.add(problem(ProblemType.PROBLEM_TYPE_NODE_COPIED, name, cause, repair));
    }
    var report = seen.stats().get(node.getId());
    var memory = node.getDescription().getResources().getMemoryBytes();
    if (report != null
        && memory > 0
        && report.getNode().getMemoryBytes() > memory * MEMORY_SHARE_MAX) {
      var cause = "Node " + name + " is nearly out of memory.";
      var repair = "See \"skein node top " + name + "\".";
      found.add(problem(PROBLEM_TYPE_NODE_MEMORY, name, cause, repair));
    }
    var cluster = seen.state().cluster();
    if (cluster != null && node.hasCertificateExpiresAt()) {
      var end = Times.instant(node.getCertificateExpiresAt()).truncatedTo(ChronoUnit.SECONDS);
      var notice =
          Math.min(
              Defaults.nodeCertificateExpiry(cluster).toSeconds() / CERTIFICATE_PARTS,
              Defaults.NODE_CERTIFICATE_EXPIRY_MIN.toSeconds());
      if (seen.now().plusSeconds(notice).isAfter(end)) {
        var cause =
            "The certificate of node %s is not renewed, and ends at %s.".formatted(name, end);
        found.add(problem(PROBLEM_TYPE_NODE_CERTIFICATE, name, cause, DOCTOR));
      }
    }
    return found;
  }

  private static Problem problem(ProblemType type, String name, String cause, String repair) {
    return Problems.degraded(type, "node", name, cause, repair).build();
  }
}
