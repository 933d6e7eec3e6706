package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;

/// Faults that make the start of a node's HTTP proxy slow or impossible. They need no dead-man
/// process: all that they start goes with the lab.
final class ProxyFaults {
  static final List<Fault> ALL =
      List.of(
          fault(
              "proxy.kill-busy",
              "The proxy is killed while tasks use every processor",
              "One new proxy starts, and serves the clients that have waited for it.",
              ProxyFaults::killUnderLoad),
          fault(
              "proxy.kill-all",
              "Every new proxy is killed before it serves",
              "The node reports that its proxy is down, and goes on starting proxies.",
              ProxyFaults::killEach));

  private static final String BURNER = "burner";
  private static final int REPLICAS = 5;
  private static final int LOOPS_PER_PROCESSOR = 25;
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Duration LOOK_AGAIN = Duration.ofMillis(100);

  /// A daemon forgets a series of failures when a proxy has served for 60 of its ticks.
  private static final Duration STEADY = Duration.ofSeconds(65);

  private ProxyFaults() {}

  private static Fault fault(String name, String summary, String expected, Fault.Action action) {
    return new Fault(
        name, summary, expected, List.of(FaultRequirement.LAB), true, List.of(), action);
  }

  private static Injection killUnderLoad(FaultTarget site) throws IOException {
    var cluster = site.cluster();
    var node = (LabNode) site.member();
    int loops = LOOPS_PER_PROCESSOR * Runtime.getRuntime().availableProcessors() / REPLICAS;
    // Outside a cgroup, a session has the weight of a task. Only root has cgroups to prevent that.
    var script =
        "for _ in $(seq %d); do %s timeout --foreground %d sh -c 'while :; do :; done' & done; wait"
            .formatted(loops, node.isIsolated() ? "setsid" : "", site.deadman().toSeconds());
    cluster.create(
        ProcessServiceSpec.of(BURNER, REPLICAS, List.of("sh", "-c", script))
            .on("node.hostname==" + node.name())
            .stopGrace(Duration.ofSeconds(1))
            .spec());
    cluster.await(ClusterCondition.converged(BURNER), SOON);
    cluster.await("all loops run", SOON, () -> runnable() >= loops * REPLICAS);
    var killed = kill(node);
    cluster.await(
        "a new proxy starts",
        SOON,
        () -> node.proxyProcesses().stream().anyMatch(pid -> !killed.contains(pid)));
    var first = node.proxyProcesses();
    return () -> {
      try {
        var took = cluster.await(FrontDoor.answersAt(node), SOON);
        cluster.note(
            "   the new proxy served %d ms after the hold, while %d threads wanted a processor"
                .formatted(took.toMillis(), runnable()));
        if (!first.containsAll(node.proxyProcesses())) {
          throw new IOException("the proxy %s was started again".formatted(first));
        }
      } catch (IOException e) {
        throw new BrokenRow(String.valueOf(e.getMessage()));
      } finally {
        cluster.remove(BURNER);
      }
    };
  }

  private static int runnable() {
    return Integer.parseInt(ProcFs.table("loadavg").getFirst().split("[ /]", -1)[3]);
  }

  private static List<Long> kill(LabNode node) throws IOException {
    var proxies = node.proxyProcesses();
    proxies.forEach(pid -> ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly));
    return proxies;
  }

  private static Injection killEach(FaultTarget site) {
    var node = (LabNode) site.member();
    var killer =
        new FutureTask<Void>(() -> {
          while (!Thread.currentThread().isInterrupted()) {
            kill(node);
            Wait.pause(LOOK_AGAIN);
          }
          return null;
        });
    Thread.ofPlatform().daemon().name("proxy-killer").start(killer);
    return () -> {
      if (!killer.cancel(true)) {
        throw new BrokenRow("the proxies were not killed: " + killer.exceptionNow());
      }
      try {
        awaitSteadyProxy(site.cluster(), node);
      } catch (IOException e) {
        throw new BrokenRow(String.valueOf(e.getMessage()));
      }
    };
  }

  /// Until then, the daemon would count the next row's kill as part of this series, and pause.
  private static void awaitSteadyProxy(ChaosCluster cluster, LabNode node) throws IOException {
    cluster.await(FrontDoor.answersAt(node), SOON);
    var serving = node.proxyProcesses();
    var since = System.nanoTime();
    cluster.await(
        "the proxy %s serves for %d s".formatted(serving, STEADY.toSeconds()),
        SOON,
        () ->
            System.nanoTime() - since > STEADY.toNanos() && serving.equals(node.proxyProcesses()));
  }
}
