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
              .flag("constraint", "Placement constraint, such as node.labels.disk==ssd")
              .addAndRemove("Add a placement constraint", "Remove a placement constraint"),
          row(
                  PLACEMENT,
                  "Preferences",
                  PlacementOptionTypes.PREFERENCES,
                  "deploy.placement.preferences",
                  "Spread")
              .flag("placement-pref", "Placement preference, such as spread=node.labels.zone")
              .addAndRemove("Add a placement preference", "Remove a placement preference"),
          row(
                  PLACEMENT,
                  "Strategy",
                  choice(PlacementStrategy::values, "spread", "binpack"),
                  "x-skein.placement_strategy",
                  "Strategy")
              .flag("placement-strategy", "Prefer the least loaded or the most loaded nodes"),
          row(
                  PLACEMENT,
                  "MaxReplicas",
                  LIMIT,
                  "deploy.placement.max_replicas_per_node",
                  "Max Replicas Per Node")
              .flag("replicas-max-per-node", "Maximum tasks per node; 0 for unlimited"));

  private PlacementOptions() {}
}
