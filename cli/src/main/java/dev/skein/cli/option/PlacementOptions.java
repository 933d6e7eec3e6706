package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.LIMIT;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.PLACEMENT;

import dev.skein.proto.v1.PlacementStrategy;

/// The rows of [ServiceOptions] for the placement of a service's tasks.
public final class PlacementOptions {
  public static final OptionGroup ROWS =
      new OptionGroup(
          row(
                  PLACEMENT,
                  "Constraints",
                  PlacementOptionTypes.CONSTRAINTS,
                  "deploy.placement.constraints",
                  "Constraint")
              .flag("constraint", "Where tasks may run, for example node.labels.disk==ssd")
              .addAndRemove("Add a constraint", "Remove a constraint"),
          row(
                  PLACEMENT,
                  "Preferences",
                  PlacementOptionTypes.PREFERENCES,
                  "deploy.placement.preferences",
                  "Spread")
              .flag("placement-pref", "How tasks are spread, for example spread=node.labels.zone")
              .addAndRemove("Add a preference", "Remove a preference"),
          row(
                  PLACEMENT,
                  "Strategy",
                  choice(PlacementStrategy::values, "spread", "binpack"),
                  "x-skein.placement_strategy",
                  "Strategy")
              .flag(
                  "placement-strategy",
                  "Whether tasks go to the least or the most loaded nodes first"),
          row(
                  PLACEMENT,
                  "MaxReplicas",
                  LIMIT,
                  "deploy.placement.max_replicas_per_node",
                  "Max Replicas Per Node")
              .flag("replicas-max-per-node", "Most tasks on one node; 0 for any number"));

  private PlacementOptions() {}
}
