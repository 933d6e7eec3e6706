package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.plan.schedule.Constraint;
import dev.skein.manager.plan.schedule.ConstraintException;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.PlacementStrategy;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Validates placements.
final class PlacementRules {
  private static final Pattern SPREAD =
      Pattern.compile("(?:node|engine)\\.labels\\.[A-Za-z0-9_][A-Za-z0-9_.\\-/]*");

  private PlacementRules() {}

  /// @throws Rejection naming the first problem
  static void check(Placement placement) throws Rejection {
    SpecLimits.checkCount(placement.getConstraintsCount(), "constraints", SpecLimits.CONSTRAINTS);
    for (var constraint : placement.getConstraintsList()) {
      var problem = problem(constraint);
      if (problem != null && problem.isMalformed()) {
        throw invalid("%s", String.valueOf(problem.getMessage()));
      }
    }
    SpecLimits.checkCount(
        placement.getPreferencesCount(), "placement preferences", SpecLimits.PREFERENCES);
    if (placement.getStrategy() == PlacementStrategy.UNRECOGNIZED) {
      throw invalid(
          "unknown placement strategy %d: use spread or binpack", placement.getStrategyValue());
    }
    SpecLimits.checkUnsigned("replicas-max-per-node", placement.getMaxReplicas());
  }

  /// Describes the constraints that no node can ever satisfy, which are probably typos.
  static List<String> unsatisfiable(Placement placement) {
    var found = new ArrayList<String>();
    for (var constraint : placement.getConstraintsList()) {
      var problem = problem(constraint);
      if (problem != null) {
        found.add(problem.getMessage() + ": no node satisfies it, so no task can run");
      }
    }
    return found;
  }

  /// Warnings about an accepted placement.
  static List<String> warnings(Placement placement) {
    var warnings = new ArrayList<String>();
    for (var preference : placement.getPreferencesList()) {
      var descriptor = preference.getSpread().getSpreadDescriptor();
      if (!SPREAD.matcher(descriptor).matches()) {
        warnings.add(
            "placement preference 'spread=%s' has no effect: use node.labels.NAME or engine.labels.NAME"
                .formatted(descriptor));
      }
    }
    return warnings;
  }

  private static @Nullable ConstraintException problem(String constraint) {
    try {
      Constraint.parse(constraint);
      return null;
    } catch (ConstraintException problem) {
      return problem;
    }
  }
}
