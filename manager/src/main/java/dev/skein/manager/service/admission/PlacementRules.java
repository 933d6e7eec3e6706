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

/// Validates placements. As in Docker, a constraint that no node can satisfy is accepted with a
/// warning.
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

  /// Refuses to add a constraint that no node can satisfy to an existing service: it is probably a
  /// typo, and would stop all tasks.
  static void checkChange(Placement before, Placement after) throws Rejection {
    for (var constraint : after.getConstraintsList()) {
      var problem = problem(constraint);
      if (problem != null && !before.getConstraintsList().contains(constraint)) {
        throw invalid(
            "%s: no node satisfies it, and every task of the service would be stopped",
            String.valueOf(problem.getMessage()));
      }
    }
  }

  /// Warnings about an accepted placement.
  static List<String> warnings(Placement placement) {
    var warnings = new ArrayList<String>();
    for (var constraint : placement.getConstraintsList()) {
      var problem = problem(constraint);
      if (problem != null) {
        warnings.add(problem.getMessage() + ": no node satisfies it, so that no task will run");
      }
    }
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
