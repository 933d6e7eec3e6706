package dev.skein.worker;

import dev.skein.ingress.PortKey;
import dev.skein.ingress.process.ProxyDirectory;
import dev.skein.model.node.NodePorts;
import dev.skein.overlay.HostTaskNetwork;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.Protocol;
import dev.skein.worker.neighbour.HostSurvey;
import dev.skein.worker.neighbour.PortReservations;
import dev.skein.worker.neighbour.PortReservations.Conflict;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Keeps a worker's mesh and tasks off the ports that are reserved for the host's other programs,
/// and reserves each port that they find in use. Thread-safe.
final class HostPortKeeper {
  private static final String FILE = "reserved-ports";

  private final HostSurvey survey;
  private final PortReservations reservations;
  private final HostTaskNetwork hostPorts;
  private final NodeIngress ingress;
  private final AgentHandle agent;
  private final ProxyDirectory proxies;
  private final PeriodicWork work;
  private final Map<PortKey, Set<InetAddress>> unbound = new ConcurrentHashMap<>();
  private volatile Set<String> released = Set.of();
  private volatile NodeHost described = NodeHost.getDefaultInstance();

  /// @param surveyed hears after each survey whether [#describe] has a new result
  HostPortKeeper(
      WorkerConfig config,
      HostTaskNetwork hostPorts,
      NodeIngress ingress,
      AgentHandle agent,
      Consumer<Boolean> surveyed) {
    this.hostPorts = hostPorts;
    this.ingress = ingress;
    this.agent = agent;
    survey = config.newSurvey();
    proxies = NodeMesh.proxyDirectory(config.directory());
    reservations =
        new PortReservations(
            config.directory().resolve(FILE),
            config.everyAddress() ? null : config.address(),
            config.random(),
            config.nanoTime());
    work =
        new PeriodicWork(
            "host-survey", HostSurvey.PERIOD::toNanos, () -> surveyed.accept(refresh()));
  }

  /// Puts the reservations into effect. Call it before anything binds a port.
  void prepare() {
    ingress.onBindFailure((port, addresses) -> {
      unbound.put(port, addresses);
      work.wake();
    });
    hostPorts.reserveWith(this::reserveForTask);
    var _ = refresh();
  }

  void start() {
    work.start();
  }

  /// See [PortReservations#release]. Does not block.
  void release(List<String> ids) {
    if (!released.equals(Set.copyOf(ids))) {
      released = Set.copyOf(ids);
      work.wake();
    }
  }

  NodeHost describe() {
    return described;
  }

  /// A standalone container reserves nothing: its user sees the error at once, as with Docker.
  private @Nullable NodePort reserveForTask(String id, Protocol protocol, InetSocketAddress at) {
    var present = agent.present();
    if (present == null || present.task(id) == null) {
      return null;
    }
    var addresses =
        at.getAddress().isAnyLocalAddress() ? Set.<InetAddress>of() : Set.of(at.getAddress());
    var reservation = reservations.reserve(new Conflict(protocol, at.getPort(), addresses));
    work.wake();
    return reservation;
  }

  /// Returns whether the description has changed.
  private boolean refresh() {
    reservations.release(released);
    // The scheduler would evict a task whose port is reserved.
    var ofTasks = hostPorts.given();
    var conflicts = new ArrayList<Conflict>();
    for (var port : List.copyOf(unbound.keySet())) {
      var addresses = unbound.remove(port);
      if (addresses != null && !ofTasks.contains(port.toString())) {
        conflicts.add(new Conflict(port.protocol(), port.port(), addresses));
      }
    }
    reservations.reserve(conflicts);
    survey.refresh(hostPorts::given, ingress::listening, NodeMesh.proxies(proxies));
    var all = Stream.concat(survey.reserved().stream(), reservations.ports().stream()).toList();
    hostPorts.reserve(all);
    ingress.reserve(all);
    var before = described;
    described =
        survey.host().toBuilder()
            .clearReservedPorts()
            .addAllReservedPorts(NodePorts.listed(all.stream().limit(NodePorts.LISTED_MAX)))
            .build();
    return !described.equals(before);
  }

  void stop() {
    work.stop();
  }

  void close() {
    survey.close();
  }
}
