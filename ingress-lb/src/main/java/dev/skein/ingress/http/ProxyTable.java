package dev.skein.ingress.http;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static java.util.stream.Collectors.toSet;

import dev.skein.common.time.Times;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.balance.EndpointPool;
import dev.skein.ingress.balance.TaskConnectionTable;
import dev.skein.ingress.route.Router;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ProxyUpdate;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.SessionAffinity;
import dev.skein.proto.v1.TrafficPolicy;
import java.net.InetAddress;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The services that the proxy serves. An update works only on the services that it changes, and
/// event loops read without a lock. Thread-safe.
final class ProxyTable {
  /// A service's backends by a route's address or a port's number, and its pools by a route's
  /// target port or a port's negated number.
  private record Service(
      MeshService spec, Map<Object, BackendService> targets, Map<Integer, EndpointPool> pools) {
    Service(MeshService spec) {
      this(spec, new HashMap<>(), new HashMap<>());
    }
  }

  private static final Service NONE = new Service(MeshService.getDefaultInstance());

  final InstantSource clock;
  final MeshConfig config;
  final Router<BackendService> router = new Router<>();
  final HttpProxy.Listener listener;

  /// While a service is being removed, another service may already have its port.
  private final Map<Integer, List<BackendService>> ports = new ConcurrentHashMap<>();

  private final Map<String, Service> services = new HashMap<>();
  private final TaskConnectionTable loads;
  private Set<InetAddress> lost = Set.of();

  ProxyTable(MeshConfig config, InstantSource clock, HttpProxy.Listener listener) {
    this.config = config;
    this.clock = clock;
    this.listener = listener;
    loads = new TaskConnectionTable(listener::drained);
  }

  /// The port with `app=http` that has this number, or null.
  @Nullable BackendService port(int number) {
    var claims = ports.get(number);
    if (claims == null) {
      return null;
    }
    var first = claims.getFirst();
    return claims.size() > 1 && first.settings.pool().isEmpty() ? claims.getLast() : first;
  }

  boolean servesRoutesAt(int number) {
    return servesTlsAt(number) || number == Routes.httpPort(router.config());
  }

  boolean servesTlsAt(int number) {
    return number == Routes.httpsPort(router.config());
  }

  synchronized void apply(ProxyUpdate update) {
    if (update.hasRouting()) {
      router.apply(update.getRouting());
    }
    if (update.hasLost()) {
      lost = update.getLost().getAddrsList().stream().map(InetAddress::ofLiteral).collect(toSet());
      services.values().forEach(each -> each.pools.values().forEach(pool -> pool.avoid(lost)));
    }
    if (update.hasMesh()) {
      apply(update.getMesh());
    }
  }

  synchronized List<HttpCounters> counters(long nowNanos) {
    return services.values().stream()
        .flatMap(each -> each.targets.values().stream())
        .map(each -> each.counters(nowNanos))
        .filter(Objects::nonNull)
        .toList();
  }

  private void apply(MeshUpdate update) {
    var gone = new HashSet<>(update.getComplete() ? services.keySet() : update.getRemovedList());
    var removed = new ArrayList<BackendService>();
    for (var spec : update.getServicesList()) {
      gone.remove(spec.getServiceId());
      var before = services.getOrDefault(spec.getServiceId(), NONE);
      if (!before.spec.equals(spec)) {
        var after = convert(spec, before);
        services.put(spec.getServiceId(), after);
        replace(before, after, removed);
      }
    }
    gone.forEach(id -> replace(requireNonNullElse(services.remove(id), NONE), NONE, removed));
    router.apply(
        update,
        (spec, route) ->
            requireNonNull(
                services
                    .getOrDefault(spec.getServiceId(), NONE)
                    .targets
                    .get(Routes.address(route))));
    for (var target : removed) {
      target.removed = true;
      ports.computeIfPresent(target.port, (_, claims) -> without(claims, target));
    }
    // From here on no request chooses a draining task.
    loads.settle();
  }

  private void replace(Service before, Service after, List<BackendService> removed) {
    loads.replace(tasks(before), tasks(after));
    before.targets.forEach((key, target) -> {
      if (!after.targets.containsKey(key)) {
        removed.add(target);
      }
    });
  }

  /// All tasks count for drains, whatever their addresses and ports: a task may still answer for a
  /// route that is gone.
  private static List<Endpoint> tasks(Service service) {
    var tasks = new ArrayList<Endpoint>();
    for (var each : service.spec.getEndpointsList()) {
      var state = each.getDraining() ? Endpoint.State.DRAINING : Endpoint.State.READY;
      tasks.add(new Endpoint(each.getTaskId(), "0.0.0.0", 1, state));
    }
    for (var each : service.spec.getLostEndpointsList()) {
      tasks.add(new Endpoint(each.getTaskId(), "0.0.0.0", 1, Endpoint.State.LOST));
    }
    return tasks;
  }

  private Service convert(MeshService spec, Service before) {
    var after = new Service(spec);
    long hold =
        (spec.hasHoldTime() ? Times.duration(spec.getHoldTime()) : config.tcp().holdTime())
            .toNanos();
    var commits = new HashMap<String, String>();
    Stream.concat(spec.getEndpointsList().stream(), spec.getLostEndpointsList().stream())
        .filter(each -> !each.getCommit().isEmpty())
        .forEach(each -> commits.put(each.getTaskId(), each.getCommit()));
    for (var route : spec.getRoutesList()) {
      if (route.getHttps()) {
        ReplicaTls.prepare();
      }
      var port = PortConfig.newBuilder().setTargetPort(route.getTargetPort());
      if (spec.getServiceId().equals(Routes.API_SERVICE)) {
        // An upload or an exec takes several connections to the same manager.
        port.getOptionsBuilder().setAffinity(SessionAffinity.SESSION_AFFINITY_CLIENT);
      }
      var settings =
          new BackendService.Settings(
              pool(route.getTargetPort(), port.build(), before, after),
              route,
              port.getOptions(),
              hold,
              limit(
                  route.hasResponseTimeout(), route.getResponseTimeout(), Routes.RESPONSE_TIMEOUT),
              limit(route.hasIdleTimeout(), route.getIdleTimeout(), Routes.IDLE_TIMEOUT),
              commits);
      keep(Routes.address(route), 0, settings, before, after);
    }
    for (var port : spec.getPortsList()) {
      int number = port.getPublishedPort();
      var settings =
          new BackendService.Settings(
              pool(-number, port, before, after),
              Route.getDefaultInstance(),
              port.getOptions(),
              hold,
              Long.MAX_VALUE,
              Long.MAX_VALUE,
              Map.of());
      var target = keep(number, number, settings, before, after);
      ports.merge(
          number,
          List.of(target),
          (old, added) -> Stream.concat(old.stream(), added.stream()).distinct().toList());
    }
    return after;
  }

  private BackendService keep(
      Object key, int port, BackendService.Settings settings, Service before, Service after) {
    var target = after.targets.getOrDefault(key, before.targets.get(key));
    if (target == null) {
      int max = config.tcp().connectionsPerPortMax();
      target = new BackendService(after.spec.getServiceId(), port, settings, max);
    }
    target.settings = settings;
    after.targets.put(key, target);
    return target;
  }

  private EndpointPool pool(int key, PortConfig port, Service before, Service after) {
    var pool = after.pools.get(key);
    if (pool != null) {
      return pool;
    }
    pool = before.pools.get(key);
    if (pool == null) {
      var address = config.address().getAddress();
      pool =
          new EndpointPool(config.tcp().avoidMax().toNanos(), address[address.length - 1] & 0xff);
      pool.avoid(lost);
    }
    boolean local = port.getOptions().getPolicy() == TrafficPolicy.TRAFFIC_POLICY_LOCAL;
    pool.update(
        Endpoint.behind(after.spec, port).stream()
            .map(each -> local && !each.isOn(config.address()) ? each.draining() : each)
            .toList(),
        loads::of);
    after.pools.put(key, pool);
    return pool;
  }

  private static long limit(boolean set, com.google.protobuf.Duration value, Duration otherwise) {
    long nanos = TimeUnit.NANOSECONDS.convert(set ? Times.duration(value) : otherwise);
    return nanos == 0 ? Long.MAX_VALUE : nanos;
  }

  private static @Nullable List<BackendService> without(
      List<BackendService> claims, BackendService target) {
    var rest = claims.stream().filter(each -> each != target).toList();
    return rest.isEmpty() ? null : rest;
  }
}
