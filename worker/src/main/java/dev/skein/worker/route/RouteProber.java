package dev.skein.worker.route;

import dev.skein.common.time.Wait;
import dev.skein.host.net.ListeningSockets;
import dev.skein.ingress.Endpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Probes the routes' ports of this node's ready tasks, at the addresses of the mesh's table. Each
/// port has a virtual thread, which probes often after the start and rarely once the port answers.
/// Thread-safe, and no method blocks.
public final class RouteProber implements AutoCloseable {
  /// The pause at a port that refuses is a share of the time since it began to refuse.
  private static final int PAUSE_SHARE = 8;

  private static final long PAUSE_MIN_MILLIS = 100;
  private static final long PAUSE_MAX_MILLIS = 5_000;
  private static final Duration RECHECK = Duration.ofMinutes(1);

  /// Servers of TLS log each connection without a handshake.
  private static final Duration RECHECK_TLS = Duration.ofMinutes(5);

  /// A port that has answered must refuse this long, since a busy task may miss a connection.
  private static final long DOUBT_MILLIS = 1_000;

  private static final int PORTS_MAX = 8;

  private final LongSupplier nanoTime;
  private final Function<String, @Nullable WorkerTask> tasks;
  private final BiConsumer<String, RouteProbe> results;
  private final Map<Watch, Thread> watches = new HashMap<>();
  private boolean closed;

  private record Watch(String taskId, PortProbe port) {}

  /// @param tasks finds a task of this node by its id
  /// @param results gets a task's id, and each result that differs from the one before
  public RouteProber(
      LongSupplier nanoTime,
      Function<String, @Nullable WorkerTask> tasks,
      BiConsumer<String, RouteProbe> results) {
    this.nanoTime = nanoTime;
    this.tasks = tasks;
    this.results = results;
  }

  /// Takes each table of the mesh.
  public synchronized void tableChanged(List<MeshService> table) {
    var wanted = new HashSet<Watch>();
    for (var service : closed ? List.<MeshService>of() : table) {
      if (service.getRouteTargetsCount() == 0) {
        continue;
      }
      var own = service.toBuilder().clearEndpoints().clearLostEndpoints();
      service.getEndpointsList().stream()
          .filter(each -> !each.getDraining() && tasks.apply(each.getTaskId()) != null)
          .forEach(own::addEndpoints);
      for (var target : service.getRouteTargetsList()) {
        var port = PortConfig.newBuilder().setTargetPort(target.getPort()).build();
        for (var endpoint : Endpoint.behind(own.build(), port)) {
          wanted.add(
              new Watch(endpoint.taskId(), new PortProbe(endpoint.address(), target, nanoTime)));
        }
      }
    }
    watches.forEach((watch, thread) -> {
      if (!wanted.contains(watch)) {
        thread.interrupt();
      }
    });
    watches.keySet().retainAll(wanted);
    for (var watch : wanted) {
      watches.computeIfAbsent(
          watch, _ -> Thread.ofVirtual().name("route-probe").start(() -> run(watch)));
    }
  }

  private void run(Watch watch) {
    var target = watch.port.target();
    var blank = RouteProbe.newBuilder().setPort(target.getPort()).setTls(target.getTls()).build();
    var answers = blank.toBuilder().setResult(RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS).build();
    var told = blank;
    var isKnown = false;
    long refusedMillis = 0;
    long lookMillis = 0;
    while (!Thread.currentThread().isInterrupted()) {
      var result = isKnown && watch.port.accepts() ? answers.getResult() : watch.port.ask();
      isKnown = result == answers.getResult();
      var pause = target.getTls() && isKnown ? RECHECK_TLS : RECHECK;
      var next = told;
      if (result == RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES) {
        // A look at the task's sockets costs more than a probe, so the looks get rarer.
        if (refusedMillis >= (told.equals(answers) ? DOUBT_MILLIS : lookMillis)) {
          next = refusal(watch, blank.toBuilder().setResult(result));
          lookMillis = refusedMillis + Math.clamp(refusedMillis / 2, 1_000, RECHECK.toMillis());
        }
        pause =
            Duration.ofMillis(
                Math.clamp(refusedMillis / PAUSE_SHARE, PAUSE_MIN_MILLIS, PAUSE_MAX_MILLIS));
        refusedMillis += pause.toMillis();
      } else {
        // A replica that is only slow may still answer its visitors.
        var isOther = result == RouteProbeResult.ROUTE_PROBE_RESULT_OTHER_PROTOCOL;
        next = isOther ? blank.toBuilder().setResult(result).build() : answers;
        refusedMillis = 0;
        lookMillis = 0;
      }
      if (!next.equals(told)) {
        told = next;
        tell(watch, told);
      }
      Wait.pause(pause);
    }
  }

  /// An interrupt breaks the probe's connection, which says nothing about the task.
  private synchronized void tell(Watch watch, RouteProbe result) {
    if (!Thread.currentThread().isInterrupted()) {
      results.accept(watch.taskId, result);
    }
  }

  /// Adds where the task does listen.
  private RouteProbe refusal(Watch watch, RouteProbe.Builder probe) {
    var task = tasks.apply(watch.taskId);
    if (task == null || task.status().hasVm()) {
      return probe.build();
    }
    var reached = watch.port.address();
    var isShared = task.status().getPortsList().stream().allMatch(p -> p.getTaskAddr().isEmpty());
    if (isShared && reached.getPort() != probe.getPort()) {
      probe.setAssignedPort(reached.getPort());
    }
    var open = new TreeSet<Integer>();
    var loopback = new TreeSet<Integer>();
    for (var at : ListeningSockets.of(task.status().getContainerStatus().getPid())) {
      var isReached = isShared && at.getAddress().equals(reached.getAddress());
      (at.getAddress().isLoopbackAddress() && !isReached ? loopback : open).add(at.getPort());
    }
    // The task may have begun to listen since the probe.
    open.remove(isShared ? reached.getPort() : probe.getPort());
    open.stream().limit(PORTS_MAX).forEach(probe::addListening);
    loopback.stream().limit(PORTS_MAX).forEach(probe::addLoopback);
    return probe.build();
  }

  @Override
  public synchronized void close() {
    closed = true;
    tableChanged(List.of());
  }
}
