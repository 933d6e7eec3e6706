package dev.skein.ingress.kernel;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.kernel.Conntrack.Flows;
import dev.skein.ingress.kernel.Conntrack.PortMapping;
import dev.skein.proto.v1.Protocol;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/// Counts the kernel's open connections, ends those of removed replicas, and reports finished
/// drains.
///
/// Thread-safe; one thread sweeps. Its lock is never held while a program runs.
final class ConntrackSweeper {
  /// The drain stage of a task that the proxy has released.
  private enum Drain {
    /// The kernel's rules may still choose the task.
    CHOSEN,
    /// The task gets no new connections.
    CLOSED,
    /// The task has had no new connection since the last sweep began.
    SWEPT
  }

  private final Conntrack conntrack;
  private final KernelCounters traffic;
  private final MeshConfig config;
  private final Consumer<String> drained;
  private volatile EndpointTable table = EndpointTable.EMPTY;

  /// Whether the last sweep came to its end. Confined to the sweeping thread.
  private boolean finished = true;

  // All of these fields are guarded by this.
  private final Map<String, Drain> drains = new HashMap<>();

  /// The TCP port mappings to the earlier addresses of tasks that have migrated, each with its
  /// task's current endpoint. The old node relays their connections.
  private final Map<PortMapping, Endpoint> former = new HashMap<>();

  private boolean changing;

  ConntrackSweeper(
      Conntrack conntrack, KernelCounters traffic, MeshConfig config, Consumer<String> drained) {
    this.conntrack = conntrack;
    this.traffic = traffic;
    this.config = config;
    this.drained = drained;
  }

  /// Takes a table that the kernel does not have yet. Call [#written] next.
  synchronized void expect(EndpointTable next) {
    noteMigrations(next);
    table = next;
    changing = true;
    if (!drains.isEmpty()) {
      next.ports().stream()
          .flatMap(port -> port.endpoints().stream())
          .filter(Endpoint::ready)
          .forEach(each -> drains.remove(each.taskId()));
    }
  }

  private void noteMigrations(EndpointTable next) {
    var before = new HashMap<PortKey, List<Endpoint>>();
    table.ports().forEach(port -> before.put(port.key(), port.endpoints()));
    for (var port : next.ports()) {
      var old = before.remove(port.key());
      if (old == null
          || port.key().protocol() != Protocol.PROTOCOL_TCP
          || old.equals(port.endpoints())) {
        continue;
      }
      var now = new HashMap<String, Endpoint>();
      port.endpoints().forEach(each -> now.put(each.taskId(), each));
      for (var each : old) {
        var present = now.get(each.taskId());
        if (present != null && !present.host().equals(each.host())) {
          former.put(new PortMapping(port.key(), PortChain.target(each, config.address())), each);
        }
      }
      for (var route : List.copyOf(former.keySet())) {
        if (route.port().equals(port.key())) {
          former.computeIfPresent(route, (_, was) -> now.get(was.taskId()));
        }
      }
    }
    former.keySet().removeIf(route -> before.containsKey(route.port()));
  }

  /// Records that the kernel has the table. A sweep must follow.
  synchronized void written() {
    changing = false;
    advance(Drain.CHOSEN, Drain.CLOSED);
  }

  /// Reports the task once the kernel has no connection to it. A sweep must follow.
  synchronized void drain(String taskId) {
    drains.put(taskId, changing ? Drain.CHOSEN : Drain.CLOSED);
  }

  private void advance(Drain from, Drain to) {
    drains.replaceAll((_, drain) -> drain == from ? to : drain);
  }

  /// Whether the last sweep failed, or a task drains. For the sweeping thread.
  synchronized boolean isBusy() {
    return !finished || !drains.isEmpty();
  }

  /// @param inKernel whether the kernel has the mesh's table
  void sweep(BooleanSupplier inKernel) throws IOException {
    boolean draining;
    synchronized (this) {
      draining = !drains.isEmpty();
      advance(Drain.CLOSED, Drain.SWEPT);
    }
    finished = false;
    Map<PortMapping, Flows> open = inKernel.getAsBoolean() ? conntrack.open(draining) : Map.of();
    traffic.setOpen(open);
    var busy = new HashSet<String>();
    var known = endpoints(open.keySet());
    for (var flows : open.entrySet()) {
      var endpoint = known.get(flows.getKey());
      var idle = Duration.ofSeconds(flows.getValue().idleSeconds());
      if (endpoint == null
          || (!endpoint.ready() && idle.compareTo(config.udp().drainIdleTimeout()) >= 0)) {
        conntrack.delete(flows.getKey(), endpoint == null);
        // The table may have changed meanwhile.
        known = endpoints(open.keySet());
      } else {
        busy.add(endpoint.taskId());
      }
    }
    finishAllBut(busy);
    finished = true;
  }

  private synchronized void finishAllBut(Set<String> busy) {
    for (var taskId : Set.copyOf(drains.keySet())) {
      if (!busy.contains(taskId) && drains.remove(taskId, Drain.SWEPT)) {
        drained.accept(taskId);
      }
    }
  }

  /// Returns the endpoints behind the ports of these port mappings.
  private synchronized Map<PortMapping, Endpoint> endpoints(Set<PortMapping> routes) {
    var ports = routes.stream().map(PortMapping::port).collect(Collectors.toSet());
    var endpoints = new HashMap<>(former);
    for (var port : table.ports()) {
      if (ports.contains(port.key())) {
        for (var each : port.endpoints()) {
          endpoints.put(
              new PortMapping(port.key(), PortChain.target(each, config.address())), each);
        }
      }
    }
    return endpoints;
  }
}
