package dev.skein.chaos.gate;

import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.util.List;
import java.util.stream.Collectors;

/// What a channel must be told of a fault that lasts. Names and ids are regular expressions, in
/// which [#NODE] stands for the fault's node.
sealed interface Expectation {
  String NODE = "NODE";

  Raises DOWN = raises(ProblemType.PROBLEM_TYPE_NODE_DOWN);
  Raises UNREACHABLE =
      raises(ProblemType.PROBLEM_TYPE_MANAGER_UNREACHABLE, ProblemType.PROBLEM_TYPE_NODE_DOWN);
  Silence SILENCE = new Silence();

  /// Describes it for the matrix and for failures.
  String text();

  /// The fault raises a problem of one of the types, and its end is told as that problem's
  /// recovery.
  ///
  /// @param name of the problem's object
  /// @param alone whether all that follows from the fault must be in one message
  /// @param unlessMended whether the node may instead mend the damage and come back by itself; a
  ///   leader does that by becoming a follower that the others reach
  record Raises(List<ProblemType> types, String name, boolean alone, boolean unlessMended)
      implements Expectation {

    Raises of(String object) {
      return new Raises(types, object, alone, unlessMended);
    }

    Raises inOneMessage() {
      return new Raises(types, name, true, unlessMended);
    }

    Raises orMended() {
      return new Raises(types, name, alone, true);
    }

    /// Whether the problem is the expected one. Only causes get a recovery.
    boolean isMetBy(Problem problem, String node) {
      return types.contains(problem.getType())
          && problem.getName().matches(name.replace(NODE, node))
          && problem.getCausedBy().isEmpty();
    }

    @Override
    public String text() {
      return types.stream().map(Problems::word).collect(Collectors.joining("|")) + "/" + name;
    }
  }

  /// The cluster absorbs the fault, so a channel with the default delay is told nothing.
  ///
  /// @param tolerated the ids of problems that the gate's own setting adds
  /// @param needsHealthyTasks whether it holds only for tasks that have not crashed or begun lately
  record Nothing(String reason, String tolerated, boolean needsHealthyTasks)
      implements Expectation {

    Nothing besides(String ids) {
      return new Nothing(reason, ids, needsHealthyTasks);
    }

    Nothing withHealthyTasks() {
      return new Nothing(reason, tolerated, true);
    }

    boolean tolerates(Problem problem, String node) {
      return problem.getId().matches(tolerated.replace(NODE, node));
    }

    @Override
    public String text() {
      return "none";
    }
  }

  /// No manager is left to send. The heartbeats stop, and go on after the fault.
  record Silence() implements Expectation {
    @Override
    public String text() {
      return "silence";
    }
  }

  /// A problem of the fault's node.
  static Raises raises(ProblemType... types) {
    return new Raises(List.of(types), NODE, false, false);
  }

  static Nothing nothing(String reason) {
    return new Nothing(reason, "", false);
  }
}
