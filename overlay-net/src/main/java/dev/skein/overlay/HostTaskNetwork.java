package dev.skein.overlay;

import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Tasks share the node's own network. Each target port becomes a free port of the node; a
/// host-mode port with a number keeps it.
///
/// Assigned ports are [#FIRST_PORT] to [#LAST_PORT]. They are below Linux's ephemeral range, so no
/// outgoing connection takes one before the task starts, and away from commonly published ports. A
/// port is checked by binding it. Another process can still take it before the task does; the task
/// then fails and its replacement gets another port.
///
/// Thread-safe; one lock is held while ports are checked.
public final class HostTaskNetwork implements TaskNetwork {

  /// The first port of the assigned range.
  public static final int FIRST_PORT = 20_000;

  /// The last port of the assigned range.
  public static final int LAST_PORT = 29_999;

  /// No task gets this port, so that nodes can probe each other there.
  public static final int PROBED_PORT = LAST_PORT;

  private static final String EVERY_ADDRESS = "0.0.0.0";

  private final InetAddress address;
  private final boolean everyAddress;
  private final RandomGenerator random;
  private final IntPredicate published;
  private final Map<String, List<PortConfig>> attached = new HashMap<>();
  private volatile @Nullable Guard guard;
  private volatile List<NodePort> reserved = List.of();
  private volatile Reserver reserver = (task, protocol, at) -> null;

  /// Reserves a port that a task could not get, if another program has it.
  public interface Reserver {
    /// May block, but must not call this network.
    ///
    /// @return the reservation; null if there is none
    @Nullable NodePort reserve(String taskId, Protocol protocol, InetSocketAddress at);
  }

  /// Keeps strangers from the assigned ports.
  public interface Guard {
    /// Takes all tasks' ports. Must not block.
    void assigned(List<PortConfig> ports);

    /// Blocks until all that the guard was told is in effect.
    void settle() throws IOException;
  }

  /// @param address the node's address, which tasks bind and other nodes reach
  /// @param everyAddress whether host-mode ports listen on all addresses of the machine; false when
  ///   other nodes share the machine
  /// @param random chooses where each search starts, so that daemons of one machine don't race for
  ///   the same port
  /// @param published whether the mesh listens on this port or is about to
  public HostTaskNetwork(
      InetAddress address, boolean everyAddress, RandomGenerator random, IntPredicate published) {
    this.address = address;
    this.everyAddress = everyAddress;
    this.random = random;
    this.published = published;
  }

  /// Whether the port is in the assigned range.
  public static boolean isAssignable(int port) {
    return port >= FIRST_PORT && port <= LAST_PORT;
  }

  /// Sets the ports that no further task gets.
  public void reserve(List<NodePort> ports) {
    reserved = ports;
  }

  public void reserveWith(Reserver newReserver) {
    reserver = newReserver;
  }

  /// The ports of all live tasks, such as `8080/tcp`.
  public synchronized Set<String> given() {
    return attached.values().stream()
        .flatMap(List::stream)
        .map(port -> name(port, port.getPublishedPort()))
        .collect(Collectors.toSet());
  }

  /// The ports of each live task, by its id.
  synchronized Map<String, List<PortConfig>> byTask() {
    return Map.copyOf(attached);
  }

  /// Sets the guard. Call it when all running tasks are adopted.
  public synchronized void guardWith(Guard newGuard) {
    guard = newGuard;
    tellGuard();
  }

  private void tellGuard() {
    if (guard != null) {
      guard.assigned(attached.values().stream().flatMap(List::stream).toList());
    }
  }

  /// See [Guard#settle].
  void settle() throws IOException {
    if (guard != null) {
      guard.settle();
    }
  }

  private void awaitGuard(String taskId) throws NetworkRejection {
    try {
      settle();
    } catch (IOException e) {
      detach(taskId);
      throw new NetworkRejection(String.valueOf(e.getMessage()));
    }
  }

  @Override
  public TaskAddressAndPorts attach(AttachRequest request) throws NetworkRejection {
    var given = assign(request, request.keepTargets(), false);
    if (request.advertisedOnly()) {
      // The mesh would take a host-mode port with an address for one that other nodes can't reach.
      return new TaskAddressAndPorts(
          address.getHostAddress(),
          given.stream()
              .map(port -> isHost(port) ? port.toBuilder().clearHostAddr().build() : port)
              .toList());
    }
    return new TaskAddressAndPorts(
        everyAddress && request.ports().stream().anyMatch(HostTaskNetwork::isHost)
            ? EVERY_ADDRESS
            : address.getHostAddress(),
        given);
  }

  /// The request's ports, with this node's address where they answer only there.
  private List<PortConfig> placed(AttachRequest request) {
    return request.ports().stream()
        .map(port ->
            request.advertisedOnly() && isHost(port) && port.getHostAddr().isEmpty()
                ? port.toBuilder().setHostAddr(address.getHostAddress()).build()
                : port)
        .toList();
  }

  /// Assigns the ports that lead into a task's namespace. There one target may have several.
  List<PortConfig> forward(AttachRequest request) throws NetworkRejection {
    return assign(request, false, true);
  }

  private List<PortConfig> assign(AttachRequest request, boolean keepTargets, boolean forwarded)
      throws NetworkRejection {
    var given = choose(request, keepTargets, forwarded);
    awaitGuard(request.id());
    return given;
  }

  private synchronized List<PortConfig> choose(
      AttachRequest request, boolean keepTargets, boolean forwarded) throws NetworkRejection {
    var taskId = request.id();
    if (attached.containsKey(taskId)) {
      throw new IllegalStateException("task " + taskId + " is attached already");
    }
    var taken = taken();
    var given = new LinkedHashMap<String, PortConfig>();
    for (var port : placed(request)) {
      if (port.getProtocol() == Protocol.PROTOCOL_SCTP && !SctpSupport.isAvailable()) {
        throw new NetworkRejection(
            "cannot publish port " + name(port, port.getTargetPort()) + ": " + Ports.NO_SCTP);
      }
      var target =
          name(port, port.getTargetPort())
              + (forwarded && isHost(port)
                  ? " from " + port.getHostAddr() + ":" + port.getPublishedPort()
                  : "");
      if (isHost(port)
          && !port.getHostAddr().isEmpty()
          && refusal(Protocol.PROTOCOL_TCP, place(port, 0)) != null) {
        throw new NetworkRejection(
            "cannot publish a port on " + port.getHostAddr() + ": this node has no such address");
      }
      if (!given.containsKey(target)) {
        var number =
            isHost(port) && port.getPublishedPort() != 0
                ? host(port, taskId)
                : given.size() < request.formerPorts().size()
                    ? again(request.formerPorts().get(given.size()), taken)
                    : keepTargets && isFree(port.getProtocol(), port.getTargetPort(), taken)
                        ? port.getTargetPort()
                        : free(port.getProtocol(), taken);
        taken.add(number);
        given.put(target, port.toBuilder().setPublishedPort(number).build());
      } else if (port.getHostAddr().isEmpty()) {
        // Clients of every address come through this port of the node.
        given.computeIfPresent(target, (_, shared) -> shared.toBuilder().clearHostAddr().build());
      }
    }
    attached.put(taskId, List.copyOf(given.values()));
    tellGuard();
    return List.copyOf(given.values());
  }

  @Override
  public void detach(String taskId) {
    release(taskId);
  }

  /// Detaches a task, and returns whether it had ports.
  synchronized boolean release(String taskId) {
    var ports = attached.remove(taskId);
    tellGuard();
    return ports != null && !ports.isEmpty();
  }

  @Override
  public synchronized void adopt(String taskId, List<PortConfig> ports) {
    attached.put(taskId, List.copyOf(ports));
    tellGuard();
  }

  /// The ports of all live tasks. All protocols share numbers, so a number belongs to one task.
  private Set<Integer> taken() {
    var taken = new HashSet<Integer>();
    for (var ports : attached.values()) {
      ports.forEach(port -> taken.add(port.getPublishedPort()));
    }
    return taken;
  }

  private int again(PortConfig former, Set<Integer> taken) throws NetworkRejection {
    var number = former.getPublishedPort();
    if (!isFree(former.getProtocol(), number, taken)) {
      throw new NetworkRejection("its former port " + name(former, number) + " is in use");
    }
    return number;
  }

  private int host(PortConfig port, String taskId) throws NetworkRejection {
    var number = port.getPublishedPort();
    for (var other : attached.entrySet()) {
      for (var given : other.getValue()) {
        if (given.getPublishedPort() == number
            && Ports.protocol(given) == Ports.protocol(port)
            && shareAddress(given, port)) {
          throw new NetworkRejection(
              "port " + name(port, number) + " of this node is in use by task " + other.getKey());
        }
      }
    }
    var reservation =
        NodePorts.find(reserved, port.getProtocol(), number, Ports.address(port).stream().toList());
    var reason = reservation == null ? refusal(port.getProtocol(), place(port, number)) : null;
    if (reason != null) {
      reservation = reserver.reserve(taskId, port.getProtocol(), place(port, number));
    }
    if (reservation != null) {
      throw new NetworkRejection(
          "port %s of this node is %s: publish another port"
              .formatted(name(port, number), NodePorts.reservation(reservation)));
    }
    if (reason != null) {
      if (!everyAddress) {
        requireAddress();
      }
      throw new NetworkRejection(
          "task %s cannot have port %s of this node: %s; publish another port or end what uses it"
              .formatted(taskId, name(port, number), reason));
    }
    return number;
  }

  private static boolean shareAddress(PortConfig one, PortConfig other) {
    return !isHost(one)
        || one.getHostAddr().isEmpty()
        || other.getHostAddr().isEmpty()
        || one.getHostAddr().equals(other.getHostAddr());
  }

  /// Where a host-mode port is served.
  private InetSocketAddress place(PortConfig port, int number) {
    if (!port.getHostAddr().isEmpty()) {
      return new InetSocketAddress(InetAddress.ofLiteral(port.getHostAddr()), number);
    }
    return everyAddress ? new InetSocketAddress(number) : new InetSocketAddress(address, number);
  }

  private int free(Protocol protocol, Set<Integer> taken) throws NetworkRejection {
    requireAddress();
    var count = LAST_PORT - FIRST_PORT + 1;
    var start = random.nextInt(count);
    for (var i = 0; i < count; i++) {
      var number = FIRST_PORT + (start + i) % count;
      if (isFree(protocol, number, taken)) {
        return number;
      }
    }
    throw new NetworkRejection(
        "no port between " + FIRST_PORT + " and " + LAST_PORT + " is free on this node");
  }

  /// Every port looks taken at an address that the machine does not have.
  private void requireAddress() throws NetworkRejection {
    var reason = refusal(Protocol.PROTOCOL_UDP, new InetSocketAddress(address, 0));
    if (reason != null) {
      throw new NetworkRejection(
          "tasks cannot listen on this node's advertised address %s: %s; one of the machine's interfaces must have it"
              .formatted(address.getHostAddress(), reason));
    }
  }

  private static String name(PortConfig port, int number) {
    return Ports.text(port.getProtocol(), number);
  }

  private static boolean isHost(PortConfig port) {
    return port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST;
  }

  private boolean isFree(Protocol protocol, int port, Set<Integer> taken) {
    return !taken.contains(port)
        && !published.test(port)
        && NodePorts.find(reserved, protocol, port, List.of()) == null
        && isFree(protocol, port);
  }

  /// Whether the port can be bound on the node's address, where tasks should listen, and on all
  /// addresses, where many listen anyway.
  private boolean isFree(Protocol protocol, int port) {
    return refusal(protocol, new InetSocketAddress(address, port)) == null
        && refusal(protocol, new InetSocketAddress(port)) == null;
  }

  /// The reason why the port can't be bound, or null when it can.
  private static @Nullable String refusal(Protocol protocol, InetSocketAddress at) {
    try {
      bind(protocol, at);
      return null;
    } catch (IOException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private static void bind(Protocol protocol, InetSocketAddress at) throws IOException {
    if (protocol == Protocol.PROTOCOL_SCTP) {
      SctpSupport.requireFree(at.getPort());
    } else if (protocol == Protocol.PROTOCOL_UDP) {
      new DatagramSocket(at).close();
    } else {
      try (var socket = new ServerSocket()) {
        // Lingering connections of an earlier task don't block the next listener.
        socket.setReuseAddress(true);
        socket.bind(at);
      }
    }
  }
}
