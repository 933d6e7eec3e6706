package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.BYTES;
import static dev.skein.cli.option.OptionType.CPUS;
import static dev.skein.cli.option.OptionType.LIMIT;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.LIMITS;
import static dev.skein.cli.option.SpecPart.RESERVATIONS;

import dev.skein.common.text.Quantity;

/// The rows of [ServiceOptions] for the limits and reservations of a service's tasks.
public final class ResourceOptions {
  /// A Compose file may write -1 for no limit.
  private static final OptionType MEMORY_LIMIT =
      BYTES.read(given -> given.read(text -> text.equals("-1") ? 0 : Quantity.bytes(text)));

  private static final OptionType PIDS_LIMIT =
      LIMIT.read(given -> given.integer().map(most -> Math.max(0, most)));

  public static final OptionGroup LIMIT_ROWS =
      new OptionGroup(
          row(LIMITS, "NanoCPUs", CPUS, "deploy.resources.limits.cpus", "CPU")
              .flag("limit-cpu", "CPU limit per task")
              .olderKey("cpus"),
          row(LIMITS, "MemoryBytes", MEMORY_LIMIT, "deploy.resources.limits.memory", "Memory")
              .flag("limit-memory", "Memory limit per task")
              .olderKey("mem_limit"),
          row(LIMITS, "Pids", PIDS_LIMIT, "deploy.resources.limits.pids", "Processes")
              .flag("limit-pids", "Maximum processes per task")
              .olderKey("pids_limit"));

  public static final OptionGroup RESERVATION_ROWS =
      new OptionGroup(
          row(RESERVATIONS, "NanoCPUs", CPUS, "deploy.resources.reservations.cpus", "CPU")
              .flag("reserve-cpu", "CPUs reserved per task"),
          row(RESERVATIONS, "MemoryBytes", BYTES, "deploy.resources.reservations.memory", "Memory")
              .flag("reserve-memory", "Memory reserved per task")
              .olderKey("mem_reservation"),
          row(
                  RESERVATIONS,
                  "GenericResources",
                  PlacementOptionTypes.GENERIC_RESOURCES,
                  "deploy.resources.reservations.generic_resources",
                  "Generic Resources")
              .flag("generic-resource", "Generic resource reserved per task, such as gpu=1")
              .addAndRemove(
                  "Add or update a generic resource", "Remove a generic resource by kind"));

  private ResourceOptions() {}
}
