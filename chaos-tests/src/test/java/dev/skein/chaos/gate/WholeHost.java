package dev.skein.chaos.gate;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Faults of a node with its containers and all that runs in its network namespace. Unlike the
/// catalogue's pause and power cut, they leave the node's kernel connected and its containerd
/// running, and the tasks wake first.
final class WholeHost {
  private final FaultTarget site;
  private final TestLab lab;
  private final LabNode node;

  WholeHost(FaultTarget site, LabNode node) {
    this.site = site;
    this.lab = (TestLab) site.cluster();
    this.node = node;
  }

  /// Injects a fault of the catalogue.
  Injection inject(String name, Map<String, String> options) throws IOException {
    return switch (name) {
      case "pause" -> pause();
      case "power.cut" -> cutPower();
      default -> {
        var fault = FaultCatalogue.find(name).orElseThrow();
        var all = FaultCatalogue.options(fault, options);
        yield fault.inject(new FaultTarget(lab, node, all, site.deadman(), site.random()));
      }
    };
  }

  /// The tasks go on first, which is the worst order for a fence.
  private Injection pause() throws IOException {
    lab.note("pause all of " + node);
    var processes = new ArrayList<>(stopAll());
    processes.sort((one, other) -> Boolean.compare(isTask(other), isTask(one)));
    return () -> {
      lab.note("resume all of " + node);
      DevNode.signal("CONT", processes);
    };
  }

  private static boolean isTask(long pid) {
    return ProcFs.variable(pid, "TASK").isPresent();
  }

  private Injection cutPower() throws IOException {
    lab.note("cut the power of all of " + node);
    var processes = stopAll();
    LabDisk.fail(node.data());
    DevNode.signal("KILL", processes);
    node.powerOff(processes);
    return node::start;
  }

  /// Stops the processes, and those that they have started meanwhile.
  private List<Long> stopAll() throws IOException {
    var stopped = new LinkedHashSet<Long>();
    while (stopped.addAll(processes())) {
      DevNode.signal("STOP", List.copyOf(stopped));
    }
    return List.copyOf(stopped);
  }

  private List<Long> processes() throws IOException {
    var hub = lab.network().orElseThrow();
    var own = hub.resolveSibling(NodeIsolation.of(lab.root()).namespace(node.name()));
    var namespace = "net:[" + Files.getAttribute(own, "unix:ino") + "]";
    var found = new ArrayList<>(node.processes());
    for (var shim : lab.sandbox().orElseThrow().containerd(node.name()).shims()) {
      shim.descendants().map(ProcessHandle::pid).forEach(found::add);
    }
    for (var process : ProcFs.processes()) {
      var directory = Path.of("/proc", Long.toString(process.pid()));
      if (link(directory.resolve("ns/net")).equals(namespace)
          && !link(directory.resolve("exe")).matches(".*/(containerd|docker-registry).*")) {
        found.add(process.pid());
      }
    }
    return found;
  }

  private static String link(Path file) {
    try {
      return Files.readSymbolicLink(file).toString();
    } catch (IOException e) {
      // The process has ended.
      return "";
    }
  }

  /// The file that tells whether the node's [DatabaseReplica] is frozen; empty if it runs none.
  Optional<Path> freezerOfDatabase() throws IOException {
    for (var pid : processes()) {
      if (link(Path.of("/proc/" + pid, "exe")).endsWith("/socat")) {
        var groups = Files.readAllLines(Path.of("/proc/" + pid, "cgroup"));
        var v1 = groups.stream().filter(line -> line.contains(":freezer:")).findAny();
        var group = v1.orElse(groups.getLast()).split(":", 3)[2];
        return Optional.of(
            v1.isPresent()
                ? Path.of("/sys/fs/cgroup/freezer", group, "freezer.state")
                : Path.of("/sys/fs/cgroup", group, "cgroup.events"));
      }
    }
    return Optional.empty();
  }

  static boolean isFrozen(Path freezer) {
    try {
      return Files.readAllLines(freezer).stream().anyMatch(line -> line.matches("FROZEN|frozen 1"));
    } catch (IOException e) {
      // The task has ended.
      return false;
    }
  }
}
