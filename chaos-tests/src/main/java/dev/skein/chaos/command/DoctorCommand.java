package dev.skein.chaos.command;

import dev.skein.chaos.exercise.ExerciseDatabase;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.lab.DelayLine;
import dev.skein.chaos.lab.SyscallInjector;
import dev.skein.cli.dev.FakeClocks;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.cli.format.Table;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// `skein chaos doctor`
final class DoctorCommand {

  private DoctorCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "",
            "Check which fault-injection features this machine and the local cluster"
                + " support, and show what to install for the others. With --host, check the"
                + " nodes of that cluster.")
        .examples("skein chaos doctor", "skein --host tcp://10.0.0.1:2376 chaos doctor")
        .does((context, arguments) -> {
          if (!ClusterSelector.isNamed(context)) {
            machine(context);
            context.out().println();
          }
          var found = ClusterSelector.present(context);
          if (found.isEmpty()) {
            context.println("There is no local cluster; start one to see which faults it allows:");
            context.println("    skein dev up" + (context.root() ? " --isolated" : ""));
            return ExitCode.SUCCESS;
          }
          var cluster = found.get();
          context.println(
              "%s: %s"
                  .formatted(
                      ClusterSelector.isNamed(context) ? "The cluster" : "The local cluster",
                      cluster.nodes().stream()
                          .map(ChaosNode::name)
                          .collect(Collectors.joining(", "))));
          var supported = new ArrayList<String>();
          var missing = new TreeMap<String, List<String>>();
          for (var fault : FaultCatalogue.all()) {
            var why = fault.unsupported(cluster);
            if (why.isPresent()) {
              missing.computeIfAbsent(why.get(), _ -> new ArrayList<>()).add(fault.name());
            } else {
              supported.add(fault.name());
            }
          }
          context.println("  possible: " + String.join(", ", supported));
          missing.forEach((why, faults) ->
              context.println("  not: %s\n       %s".formatted(String.join(", ", faults), why)));
          for (var node : cluster.nodes()) {
            node.forbidden().ifPresent(why -> context.println("  not: " + why));
          }
          return ExitCode.SUCCESS;
        });
  }

  private static void machine(CommandContext context) throws IOException {
    var lines = new ArrayList<String>();
    lines.add(line("isolated nodes (a network and a disk for each)", NodeIsolation.missing()));
    lines.add(
        line("network cuts, loss, resets", FaultRequirement.tool("nft", "--version", "nftables")));
    lines.add(line("slow networks", FaultRequirement.tool("tc", "-V", "iproute2")));
    lines.add(line("delayed packets", DelayLine.missing()));
    lines.add(line("processor and memory pressure", FaultRequirement.missingCgroups()));
    lines.add(
        line(
            "a hanging containerd",
            FaultRequirement.tool("containerd", "--version", "containerd runc")));
    lines.add(
        line(
            "failing fsync",
            FaultRequirement.tool("strace", "-V", "strace").or(SyscallInjector::missing)));
    lines.add(
        line(
            "wrong clocks",
            FakeClocks.library().isPresent()
                ? Optional.empty()
                : Optional.of("libfaketime is missing: apt-get install libfaketime")));
    lines.add(line("the exercises' database", ExerciseDatabase.missingPackages()));
    context.println("This machine:");
    context.out().print(Table.align(lines));
  }

  private static String line(String what, Optional<String> missing) {
    return "  %s\t%s".formatted(what, missing.orElse("yes"));
  }
}
