package dev.skein.ingress.process;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcessId;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LostNodes;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.ProxyHello;
import dev.skein.proto.v1.ProxyOrder;
import dev.skein.proto.v1.ProxyOutage;
import dev.skein.proto.v1.ProxyReport;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.ProxyUpdate;
import dev.skein.proto.v1.RoutingUpdate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Supervises a node's HTTP proxies for its daemon: the serving proxy, and those that it replaces.
///
/// Thread-safe. Only [#awaitAdoption], [#stats] and [#end] wait for a proxy, and not for long.
public final class ProxySupervisor {
  private static final Logger log = LoggerFactory.getLogger(ProxySupervisor.class);
  static final Duration TICK = Duration.ofSeconds(1);
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /// The longest pause between two starts. A proxy that lives this long ends a series of crashes.
  private static final int CALM_TICKS = 30;

  private final @Nullable ProxyCommand command;
  private final Consumer<String> drained;
  private final Consumer<String> waiting;

  // All of these fields are guarded by this.
  private final List<ProxyHandle> links = new ArrayList<>();
  private final ServiceTable services = new ServiceTable();
  private final RoutingTable routing = new RoutingTable();
  private LostNodes lost = LostNodes.getDefaultInstance();

  /// The mesh's sockets for the proxy, and the adopted proxies' sockets that the mesh has not taken
  /// yet.
  private final Map<String, ListeningSocket> lent = new HashMap<>();

  private final Map<String, ListeningSocket> inherited = new HashMap<>();

  /// Draining tasks that only proxies may still use.
  private final Set<String> released = new HashSet<>();

  private final List<Runnable> unconfirmed = new ArrayList<>();

  /// The counts of ended proxies, less those that adopted proxies had made for an earlier daemon.
  private final ProxyStatsSum past = new ProxyStatsSum();

  private final OutageClock outages = new OutageClock();
  private String build = "";
  private boolean hasTable;

  /// Whether the mesh has bound all ports that it wants, so that any other socket is outdated.
  private boolean settled;

  private boolean ticking;
  private int crashes;
  private int ticksSinceCrash;
  private @Nullable String failure;
  private String lastEnd = "";
  private boolean closed;

  /// Begins to adopt the proxies that run. The listeners are those of `IngressMesh`.
  ///
  /// @param command null for a mesh that serves no HTTP
  public ProxySupervisor(
      @Nullable ProxyCommand command, Consumer<String> drained, Consumer<String> waiting) {
    this.command = command;
    this.drained = drained;
    this.waiting = waiting;
    try {
      if (command != null) {
        command.directory().processes().forEach(process -> link(command, process));
      }
    } catch (IOException e) {
      log.warn("a running HTTP proxy can't be adopted: {}", e.toString());
    }
  }

  /// Waits until the adopted proxies have sent their sockets.
  public void awaitAdoption() {
    List<CompletableFuture<Void>> hellos;
    synchronized (this) {
      hellos = links.stream().filter(_ -> !hasTable).map(link -> link.greeted).toList();
    }
    await(hellos);
  }

  private static void await(List<CompletableFuture<Void>> steps) {
    CompletableFuture.allOf(steps.toArray(CompletableFuture[]::new))
        .completeOnTimeout(null, PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  /// Gives away the descriptor of an adopted proxy's socket, if there is one at the address.
  public synchronized OptionalInt inherit(InetSocketAddress address) {
    var socket = inherited.remove(ListeningSocket.name(address));
    return socket == null ? OptionalInt.empty() : OptionalInt.of(socket.descriptor());
  }

  /// Makes the proxy accept on a socket, which must stay open until [#takeBack].
  public synchronized void lend(InetSocketAddress address, int descriptor) {
    lent.put(ListeningSocket.name(address), new ListeningSocket(descriptor, address));
    reconcile();
  }

  public synchronized void takeBack(InetSocketAddress address) {
    if (lent.remove(ListeningSocket.name(address)) != null) {
      reconcile();
    }
  }

  /// Sets the services; see `ProxyUpdate.mesh`. Call [#settle] when their ports are bound.
  public synchronized void serve(List<MeshService> table) {
    var update = services.changesTo(table);
    hasTable = true;
    if (!update.equals(MeshUpdate.getDefaultInstance())) {
      services.apply(update);
      past.retain(services);
      links.forEach(link -> link.drained.retainAll(services.draining()));
      send(ProxyUpdate.newBuilder().setMesh(update));
      // A task that is ready again must not be reported, but a task that has left the table may be.
      update.getServicesList().stream()
          .flatMap(service -> service.getEndpointsList().stream())
          .filter(endpoint -> !endpoint.getDraining())
          .forEach(endpoint -> released.remove(endpoint.getTaskId()));
    }
  }

  /// Records that the mesh has tried to bind every port.
  public synchronized void settle() {
    settled =
        routing.config() != null
            || services.all().stream().allMatch(service -> service.getRoutesCount() == 0);
    reconcile();
  }

  public synchronized void route(RoutingUpdate update) {
    if (!update.equals(RoutingUpdate.getDefaultInstance())) {
      routing.apply(update);
      send(ProxyUpdate.newBuilder().setRouting(update));
    }
  }

  /// The ports for routes; none while their settings are unknown.
  public synchronized List<Integer> routePorts() {
    var config = routing.config();
    return config == null ? List.of() : List.of(Routes.httpPort(config), Routes.httpsPort(config));
  }

  public synchronized void avoid(Set<InetAddress> nodes) {
    lost =
        LostNodes.newBuilder()
            .addAllAddrs(nodes.stream().map(InetAddress::getHostAddress).toList())
            .build();
    send(ProxyUpdate.newBuilder().setLost(lost));
  }

  private void send(ProxyUpdate.Builder update) {
    for (var link : links) {
      link.informed &= link.hasRoom();
      if (link.informed) {
        var _ = link.order(ProxyOrder.newBuilder().setUpdate(update));
      }
    }
  }

  /// Completes when a proxy has applied all updates so far, or when no proxy is needed.
  public synchronized CompletableFuture<Void> served() {
    var done = new CompletableFuture<Void>();
    unconfirmed.add(() -> done.complete(null));
    confirm();
    return done;
  }

  /// Asks for a confirmation. This repeats until one comes, because the proxy that was asked may
  /// crash.
  private void confirm() {
    var some = List.copyOf(unconfirmed);
    if (some.isEmpty() || links.stream().anyMatch(ProxySupervisor::isBehind)) {
      return;
    }
    var answers =
        links.stream()
            .filter(link -> link.informed && !link.retiring)
            .map(link -> link.order(ProxyOrder.newBuilder()))
            .toArray(CompletableFuture[]::new);
    if (answers.length > 0 || lent.isEmpty() || closed) {
      var _ = CompletableFuture.allOf(answers).thenRun(() -> confirmed(some));
    }
  }

  private static boolean isBehind(ProxyHandle link) {
    return !link.retiring && (link.informed ? !link.hasRoom() : link.serving);
  }

  private synchronized void confirmed(List<Runnable> some) {
    unconfirmed.removeAll(some);
    // The waiters must not run under this lock.
    some.forEach(each -> Thread.ofVirtual().start(each));
  }

  /// Reports a draining task as soon as no proxy has a connection to it.
  public synchronized void release(String taskId) {
    if (isFree(taskId)) {
      drained.accept(taskId);
    } else {
      released.add(taskId);
    }
  }

  private boolean isFree(String taskId) {
    return !services.draining().contains(taskId)
        || links.stream().allMatch(link -> link.drained.contains(taskId));
  }

  /// The draining tasks of the proxy's services.
  public synchronized Set<String> draining() {
    return services.draining();
  }

  /// Returns why no proxy of this build runs, or null if one does or none is needed.
  public synchronized @Nullable String failure() {
    return command == null ? "this mesh has no HTTP proxy" : failure;
  }

  /// Returns why no proxy serves steadily, if one is needed. An ordinary start is an outage of
  /// seconds.
  public synchronized Optional<ProxyOutage> outage() {
    if (lent.isEmpty() || (isServed() && !outages.keepsFailing())) {
      return Optional.empty();
    }
    var before = lastEnd.isEmpty() ? "" : ", and the one before it has ended: " + lastEnd;
    // One reason for a whole series, because the managers store every new one.
    var reason =
        outages.keepsFailing()
            ? "the HTTP proxy keeps failing" + (lastEnd.isEmpty() ? "" : ": " + lastEnd)
            : links.stream().anyMatch(link -> !link.retiring && link.serving)
                ? "the HTTP proxy does not answer"
                : Objects.requireNonNullElse(
                    failure(), "the HTTP proxy is still starting" + before);
    return Optional.of(
        ProxyOutage.newBuilder().setReason(reason).setOverdue(outages.isOverdue()).build());
  }

  private boolean isServed() {
    return links.stream().anyMatch(link -> !link.retiring && link.serving && !link.isSilent());
  }

  /// The counters of all proxies since this daemon started.
  public ProxyStats stats() {
    List<CompletableFuture<Void>> answers;
    synchronized (this) {
      var count = ProxyOrder.newBuilder().setCount(true);
      answers = links.stream().filter(ProxyHandle::hasRoom).map(link -> link.order(count)).toList();
    }
    await(answers);
    var sum = new ProxyStatsSum();
    synchronized (this) {
      sum.add(past.build());
      links.forEach(link -> sum.add(link.stats));
      sum.retain(services);
    }
    return sum.build();
  }

  private Stream<ProxyHandle> greeted() {
    return links.stream().filter(link -> link.hello != null);
  }

  /// Takes the steps toward one proxy of this build with all sockets, or toward no proxy.
  private void reconcile() {
    if (closed || !hasTable || command == null) {
      return;
    }
    if (settled) {
      inherited.values().forEach(ListeningSocket::close);
      inherited.clear();
    }
    var current = greeted().filter(this::isCurrent).findFirst().orElse(null);
    boolean unneeded = settled && services.all().isEmpty();
    for (var link : links.stream().filter(ProxyHandle::hasRoom).toList()) {
      inform(link);
      if (!link.retiring && (unneeded || (current != null && current.serving && link != current))) {
        link.retiring = true;
        var _ = link.order(ProxyOrder.newBuilder().setRetire(true));
      } else if (!link.retiring) {
        link.listenOn(lent, settled);
      }
    }
    // A successor would lack the keys that the adopted proxy has.
    boolean due = settled || links.stream().allMatch(link -> link.retiring);
    boolean coming = links.stream().anyMatch(link -> link.hello == null);
    if (current == null && !coming && due && !lent.isEmpty() && ticksSinceCrash >= pauseTicks()) {
      link(command, null);
    }
    for (var taskId : List.copyOf(released)) {
      released.remove(taskId);
      release(taskId);
    }
    confirm();
  }

  private boolean isCurrent(ProxyHandle link) {
    return !link.retiring && link.hello != null && link.hello.getBuild().equals(build);
  }

  private int pauseTicks() {
    return crashes < 2 ? 0 : Math.min(CALM_TICKS, (crashes - 1) * (crashes - 1));
  }

  private void inform(ProxyHandle link) {
    if (!link.informed) {
      link.informed = true;
      var whole =
          ProxyUpdate.newBuilder()
              .setMesh(MeshUpdate.newBuilder().setComplete(true).addAllServices(services.all()))
              .setRouting(routing.whole())
              .setLost(lost);
      var _ = link.order(ProxyOrder.newBuilder().setUpdate(whole)).thenRun(() -> serving(link));
    }
  }

  private synchronized void serving(ProxyHandle link) {
    link.serving = true;
    failure = isCurrent(link) ? null : failure;
    reconcile();
  }

  private synchronized void link(ProxyCommand with, @Nullable ProcessId process) {
    // The build is read only once, because an upgrade replaces the files of a running daemon.
    build = build.isEmpty() ? with.build() : build;
    var link = new ProxyHandle(with, process);
    links.add(link);
    link.start(build, this);
    if (!ticking) {
      ticking = true;
      Thread.ofPlatform().name("proxy-ticks").daemon().start(this::keepTicking);
    }
  }

  private void keepTicking() {
    do {
      Wait.pauseUninterruptibly(TICK);
    } while (tick());
  }

  private synchronized boolean tick() {
    links.forEach(ProxyHandle::tick);
    if (lent.isEmpty()) {
      outages.reset();
    } else {
      outages.tick(isServed());
    }
    lastEnd = outages.isCalm() ? "" : lastEnd;
    ticksSinceCrash++;
    if (ticksSinceCrash > pauseTicks() + CALM_TICKS) {
      crashes = 0;
    }
    reconcile();
    ticking = !closed && !(links.isEmpty() && lent.isEmpty() && crashes == 0);
    return ticking;
  }

  synchronized void reported(ProxyHandle link, ProxyReport report, List<ListeningSocket> sockets) {
    for (var socket : sockets) {
      link.sockets.add(socket.name());
      if (closed
          || lent.containsKey(socket.name())
          || inherited.putIfAbsent(socket.name(), socket) != null) {
        socket.close();
      }
    }
    if (report.hasStats()) {
      link.stats = report.getStats();
    }
    if (report.hasHello()) {
      acceptOrEnd(link, report.getHello());
      past.addCounters(link.stats, -1);
      link.greeted.complete(null);
    }
    link.drained.addAll(report.getDrainedList());
    report.getWaitingList().forEach(waiting);
    if (report.getDone()) {
      link.answered();
    }
    if (!report.getDone() || !link.informed) {
      reconcile();
    }
  }

  /// A proxy outlives upgrades, so it may be of any release. One that would ignore access control
  /// gets no table. Its successor accepts on its sockets.
  private static void acceptOrEnd(ProxyHandle link, ProxyHello hello) {
    if (hello.getFeatureLevel() >= ProxyMain.ACCESS_CONTROL_LEVEL) {
      link.hello = hello;
      link.retiring = hello.getRetiring();
    } else {
      log.warn("the running HTTP proxy is too old to enforce access control, and is replaced");
      link.retiring = true;
      link.kill();
    }
  }

  synchronized void ended(ProxyHandle link, String why) {
    links.remove(link);
    past.addCounters(link.stats, 1);
    if (!link.retiring && !closed) {
      log.warn("the HTTP proxy has ended: {}", why);
      ticksSinceCrash = 0;
      lastEnd = why;
      if (++crashes > 1) {
        failure = "the HTTP proxy keeps ending (it is started again): " + why;
      }
    }
    reconcile();
  }

  /// Leaves the proxies to the next daemon.
  public synchronized void close() {
    closed = true;
    links.forEach(ProxyHandle::release);
    links.clear();
    inherited.values().forEach(ListeningSocket::close);
    inherited.clear();
    confirm();
  }

  /// Ends the proxies.
  public void end() {
    close();
    try {
      if (command != null) {
        command.directory().endAll();
      }
    } catch (IOException e) {
      log.warn("the HTTP proxy can't be ended: {}", e.toString());
    }
  }
}
