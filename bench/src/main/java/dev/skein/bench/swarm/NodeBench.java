package dev.skein.bench.swarm;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.host.process.MemoryUse;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.model.RealTime;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/// Measures what doing nothing costs: an [IdleNode] of Skein's, one of Docker Swarm with Traefik,
/// and the leader of three managers.
///
/// Arguments: parts (`skein,swarm,leader`), seconds of rest (60), seconds that are measured (120),
/// a package's `skein` (this checkout's).
@RealTime
public final class NodeBench {
  private final int restSeconds;
  private final int seconds;

  private NodeBench(int restSeconds, int seconds) {
    this.restSeconds = restSeconds;
    this.seconds = seconds;
  }

  private record Cost(double percent, double megabytes, int processes) {
    Cost plus(Cost other) {
      return new Cost(
          percent + other.percent, megabytes + other.megabytes, processes + other.processes);
    }

    @Override
    public String toString() {
      return "%5.2f %% of a core, %4.0f MB anonymous, %3d processes"
          .formatted(percent, megabytes, processes);
    }
  }

  /// Measures the parts one after another.
  public static void main(String[] args) throws Exception {
    var parts = args.length > 0 ? args[0] : "skein,swarm,leader";
    var bench = new NodeBench(SwarmBench.number(args, 1, 60), SwarmBench.number(args, 2, 120));
    var checkout = Path.of(LocalCluster.launcher());
    var launcher = args.length > 3 ? Path.of(args[3]) : checkout;
    Figures.printHost();
    var skein = parts.contains("skein") ? bench.node("Skein", launcher) : null;
    var dockerd = checkout.resolveSibling("bench/dockerd");
    var swarm = parts.contains("swarm") ? bench.node("Swarm", dockerd) : null;
    if (skein != null && swarm != null) {
      Figures.print(
          "Skein as a multiple of Swarm with Traefik",
          "%.2f of the processor time, %.2f of the memory"
              .formatted(skein.percent / swarm.percent, skein.megabytes / swarm.megabytes));
    }
    if (parts.contains("leader")) {
      try (var cluster = LocalCluster.start(launcher.toString(), 3, 0)) {
        var leader = cluster.leader().process().orElseThrow().pid();
        bench.measure("The leader of three", () -> ProcFs.stat(leader).stream().toList());
      }
    }
  }

  private Cost node(String name, Path launcher) throws Exception {
    try (var swarm = new SwarmUnderTest(launcher)) {
      return measure(name, IdleNode.start(swarm)::processes);
    }
  }

  /// Prints the cost of each program, and the sum. A process's time includes its ended children's.
  private Cost measure(String name, Callable<List<ProcessStat>> processes) throws Exception {
    TimeUnit.SECONDS.sleep(restSeconds);
    var before = new HashMap<Long, Long>();
    processes.call().forEach(process -> before.put(process.pid(), process.cpuTicks()));
    TimeUnit.SECONDS.sleep(seconds);
    Map<String, Cost> programs = new TreeMap<>();
    for (var process : processes.call()) {
      var ticks = process.cpuTicks() - before.getOrDefault(process.pid(), 0L);
      var percent = 100.0 * ticks / ProcFs.TICKS_PER_SECOND / seconds;
      var cost = new Cost(percent, new MemoryUse(process.pid()).anonymousBytes() / 1e6, 1);
      programs.merge(program(process.pid()), cost, Cost::plus);
    }
    programs.forEach((program, cost) -> Figures.print("  " + program, cost.toString()));
    var sum = programs.values().stream().reduce(Cost::plus).orElseThrow();
    Figures.print(name, sum.toString());
    return sum;
  }

  /// A JVM is named after its main class.
  private static String program(long pid) {
    var words = ProcFs.arguments(pid);
    var first = words.isEmpty() ? "ended" : words.getFirst().replaceAll(".*/", "");
    return words.stream().filter(word -> word.startsWith("dev.skein.")).findFirst().orElse(first);
  }
}
