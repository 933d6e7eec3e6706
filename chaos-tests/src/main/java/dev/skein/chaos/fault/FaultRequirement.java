package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.DelayLine;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.SyscallInjector;
import dev.skein.cli.dev.FakeClocks;
import dev.skein.host.process.Programs;
import java.nio.file.Files;
import java.util.Optional;

/// A fault's requirement of the host or the lab.
public enum FaultRequirement {
  /// A process on the node, to inject the fault.
  PROCESS,
  /// The directories and the launcher of a local cluster.
  LAB,
  /// A network of the node's own and the kernel's packet filter.
  FILTER,
  /// A network of the node's own and traffic control.
  SHAPER,
  /// A network of the node's own and links that end in a program.
  DELAY,
  /// A disk of the node's own.
  DISK,
  /// Cgroups of the node's own, with limits for the processor and for memory.
  CGROUPS,
  /// A containerd of the node's own.
  CONTAINERD,
  /// A tool that intercepts a daemon's system calls.
  TRACER,
  /// Daemons with an adjustable clock.
  CLOCK;

  /// Returns the missing requirement and how to meet it, or empty if nothing is missing.
  Optional<String> missing(ChaosCluster cluster) {
    if (!(cluster instanceof Lab lab)) {
      // Another host checks its packet filter when the fault is injected.
      return unless(this == PROCESS || this == FILTER, "only for the local cluster: skein dev up");
    }
    var isolated =
        unless(
            lab.nodes().stream().allMatch(LabNode::isIsolated),
            "its nodes share this machine's network and disk; start it as root with: skein"
                + " dev up --isolated");
    return switch (this) {
      case PROCESS, LAB -> Optional.empty();
      case FILTER -> isolated.or(() -> tool("nft", "--version", "nftables"));
      case SHAPER -> isolated.or(() -> tool("tc", "-V", "iproute2"));
      case DELAY -> isolated.or(DelayLine::missing);
      case DISK -> isolated;
      case CGROUPS -> isolated.or(FaultRequirement::missingCgroups);
      case CONTAINERD -> isolated.or(() -> tool("containerd", "--version", "containerd runc"));
      case TRACER -> tool("strace", "-V", "strace").or(SyscallInjector::missing);
      case CLOCK ->
          unless(
              lab.nodes().stream().allMatch(node -> Files.exists(node.beside(FakeClocks.FILE))),
              "its daemons run on the machine's clock; start the lab with clocks, which"
                  + " needs libfaketime: apt-get install libfaketime");
    };
  }

  /// Why this machine can't limit the processor time and memory of tasks; empty if it can.
  public static Optional<String> missingCgroups() {
    return PressureFaults.missing();
  }

  private static Optional<String> unless(boolean present, String problem) {
    return present ? Optional.empty() : Optional.of(problem);
  }

  /// Returns why a program can't be used, with its package, or empty if the program works.
  public static Optional<String> tool(String name, String probe, String pack) {
    return Programs.succeeds(name, probe)
        ? Optional.empty()
        : Optional.of("%s is missing: apt-get install %s".formatted(name, pack));
  }
}
