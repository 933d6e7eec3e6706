package dev.skein.ingress.route;

import dev.skein.model.route.AuthAddress;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// All routes by their host names. One thread changes them while others read.
final class VirtualHosts<T> {
  private final Map<String, VirtualHost<T>> byHost = new ConcurrentHashMap<>();
  private final Map<String, List<CompiledRoute<T>>> byService = new HashMap<>();

  /// Adds before it removes, so that a route that stays or moves is never missing.
  void apply(MeshUpdate update, BiFunction<MeshService, Route, T> targets) {
    var outdated = new ArrayList<CompiledRoute<T>>();
    for (var id :
        update.getComplete() ? List.copyOf(byService.keySet()) : update.getRemovedList()) {
      outdated.addAll(Objects.requireNonNullElse(byService.remove(id), List.of()));
    }
    for (var service : update.getServicesList()) {
      var rules =
          service.getRoutesList().stream()
              .map(route -> new CompiledRoute<T>(service, route, targets.apply(service, route)))
              .toList();
      rules.forEach(this::add);
      outdated.addAll(
          Objects.requireNonNullElse(byService.put(service.getServiceId(), rules), List.of()));
    }
    for (var rule : outdated) {
      byHost.computeIfPresent(rule.route.getHost(), (_, site) -> site.remove(rule) ? site : null);
    }
  }

  private void add(CompiledRoute<T> rule) {
    var site = byHost.get(rule.route.getHost());
    if (site == null) {
      byHost.put(rule.route.getHost(), new VirtualHost<>(rule));
    } else {
      site.add(rule);
    }
  }

  /// The route that answers the checks at an address, or null if none can be asked.
  @Nullable CompiledRoute<T> authenticator(AuthAddress address) {
    var site = byHost.get(address.host());
    if (site == null) {
      return null;
    }
    var covering = address.prefixes().stream().flatMap(site::withPath).toList();
    var routes = covering.stream().map(rule -> rule.route).toList();
    return AuthAddress.obstacle(routes) == null ? covering.getFirst() : null;
  }

  /// Returns the host name's own routes, or else those of its wildcard.
  @Nullable VirtualHost<T> find(String host) {
    var site = byHost.get(host);
    if (site != null) {
      return site;
    }
    int dot = host.indexOf('.');
    return dot < 0 ? null : byHost.get("*" + host.substring(dot));
  }
}
