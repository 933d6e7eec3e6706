package dev.skein.cli.command.stackimport;

import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import java.io.IOException;
import java.util.Set;

/// Shows an import's plan.
final class PlanPrinter {
  private PlanPrinter() {}

  static void print(
      CommandContext context,
      ImportHosts hosts,
      ImportPlan plan,
      ImportHost source,
      Set<String> notes)
      throws IOException {
    context.printOneLine(
        "The plan for the import %s %s:"
            .formatted(
                source.name().equals(plan.node()) ? "on" : "from " + source.name() + " to",
                plan.node()));
    if (!plan.cluster().isEmpty()) {
      context.printOneLine("  Install Skein on " + plan.node());
    }
    for (var image : plan.images()) {
      context.printOneLine("  Copy the image " + image.name());
    }
    for (var each : plan.creations()) {
      context.printOneLine(
          "  %s the %s %s"
              .formatted(
                  each.kind().equals("network") ? "Create" : "Copy", each.kind(), each.name()));
    }
    for (var copy : plan.copies()) {
      var host = hosts.get(copy.host());
      context.printOneLine("  " + step(copy, host));
      if (copy.goesToNode() && host.fact("rsync").isEmpty()) {
        notes.add("rsync and perl will be installed on " + host.name());
      }
    }
    for (var stack : plan.stacks()) {
      context.printOneLine(
          "  Stop the %s %s: %s"
              .formatted(stack.kind(), stack.name(), String.join(", ", stack.services())));
    }
    if (plan.leavesSwarm()) {
      context.printOneLine("  Leave the swarm, and keep a copy of its state");
      notes.add("going back to the swarm restarts Docker, and with it all other containers");
    }
    if (!plan.cluster().isEmpty()) {
      context.printOneLine("  Create the cluster " + plan.cluster());
    }
    for (var stack : plan.stacks()) {
      context.printOneLine(
          "  Deploy %s/compose.yaml".formatted(new ProjectFolder(hosts, plan, stack).directory()));
    }
    context.out().flush();
    notes.forEach(context::warn);
    context.err().flush();
  }

  private static String step(Copy copy, ImportHost host) throws IOException {
    var size = HumanUnits.bytes(ImportHost.number(host.describe(copy.path()), "bytes"));
    return switch (copy.place()) {
      case VOLUME ->
          "Copy %s (%s) to the volume %s".formatted(copy.origin(), size, copy.destination());
      case PATH -> "Copy %s (%s) to the same path".formatted(copy.origin(), size);
      case PROJECT -> "Copy %s (%s) to %s-imported".formatted(copy.origin(), size, copy.stack());
      case SAME_PATH ->
          "Use %s where it is%s"
              .formatted(
                  copy.origin(),
                  copy.isWritten() ? ", so that the way back has its later changes too" : "");
    };
  }
}
