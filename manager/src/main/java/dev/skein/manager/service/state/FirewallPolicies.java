package dev.skein.manager.service.state;

import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Ports;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Derives how the task firewall treats a service's tasks. Pure.
public final class FirewallPolicies {
  private FirewallPolicies() {}

  /// Returns the policy for the tasks of a revision, or null if the service no longer has it.
  public static @Nullable TaskFirewallPolicy of(
      Cluster cluster, Service service, long specVersion) {
    var revision = SpecRevisions.find(service, specVersion);
    if (revision == null) {
      return null;
    }
    var spec = service.getSpec();
    var areRecorded = FirewallExceptions.areRecorded(cluster);
    var targets = new TreeSet<String>();
    var ports =
        Stream.of(spec.getEndpointSpec(), revision.getEndpoint())
            .flatMap(endpoint -> endpoint.getPortsList().stream())
            .toList();
    ports.stream()
        .filter(port -> port.getOptions().getAllowCount() > 0)
        .forEach(port -> targets.add(Ports.text(port.getProtocol(), port.getTargetPort())));
    protectedByRoutes(spec.getRoutesList(), revision)
        .forEach(port -> targets.add(Ports.text(Protocol.PROTOCOL_TCP, port)));
    var policy = TaskFirewallPolicy.newBuilder();
    if (areRecorded) {
      policy.setHostFirewall(HostFirewalls.policy(spec.getTaskFirewallAllowList()));
      policy.addAllConfinedTargets(Ports.confinedTargets(ports));
    }
    return policy
        .addAllProtectedTargets(targets)
        .setExceptionsRecorded(areRecorded)
        .setAllowMetadata(spec.getTaskFirewallAllowList().contains(FirewallExceptions.METADATA))
        .setAllowPorts(spec.getTaskFirewallAllowList().contains(FirewallExceptions.PORTS))
        .setOpenOnBridge(spec.getTaskFirewallAllowList().contains(FirewallExceptions.BRIDGE))
        .build();
  }

  /// Returns the versions of the revisions whose policy a change of the service has changed.
  public static Set<Long> changed(Cluster cluster, Service before, Service after) {
    var versions = new HashSet<>(List.of(before.getSpecVersion()));
    before.getRevisionsList().forEach(revision -> versions.add(revision.getVersion()));
    versions.removeIf(version -> {
      var policy = of(cluster, after, version);
      return policy == null || policy.equals(of(cluster, before, version));
    });
    return versions;
  }

  private static Set<Integer> protectedByRoutes(List<Route> routes, SpecRevision revision) {
    // An older task serves a route on the port that the route had then.
    var former = new HashMap<String, Integer>();
    revision.getRoutesList().forEach(old -> former.put(Routes.address(old), old.getTargetPort()));
    // A task keeps the port of a removed route. The removal must not expose it.
    var unused = new HashSet<>(revision.getEndpoint().getRoutePortsList());
    var closed = new HashSet<Integer>();
    for (var route : routes) {
      if (!route.hasRedirect()) {
        var target = route.getTargetPort();
        var ports = List.of(target, former.getOrDefault(Routes.address(route), target));
        ports.forEach(unused::remove);
        if (hasAccessControl(route)) {
          closed.addAll(ports);
        }
      }
    }
    closed.addAll(unused);
    return closed;
  }

  private static boolean hasAccessControl(Route route) {
    return route.getAllowCount() > 0
        || !route.getBasicAuthSecret().isEmpty()
        || route.hasForwardAuth();
  }
}
