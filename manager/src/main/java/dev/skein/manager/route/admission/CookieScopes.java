package dev.skein.manager.route.admission;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Finds the hosts on which one stack receives the cookies of another. Pure.
///
/// A stack also counts with the routes of its last successful deployment, because a route is gone
/// for a moment while a deployment moves it or creates its service again.
public final class CookieScopes {
  /// The stacks that have a route on each host. The empty name stands for services of no stack.
  private final Map<String, Set<String>> stacksByHost = new TreeMap<>();

  /// The stacks whose routes each login protects.
  private final Map<Login, Set<String>> stacksByLogin = new HashMap<>();

  /// Forward authentication on another host than the protected one.
  ///
  /// @param host the authentication service's
  /// @param domain the narrowest that its cookie can have, since that must cover both hosts
  public record Login(String host, String domain) {
    public static Optional<Login> of(Route route) {
      var host = route.hasForwardAuth() ? AuthAddress.of(route).host() : route.getHost();
      var domain = host;
      while (domain.contains(".") && !isUnder(route.getHost(), domain)) {
        domain = domain.substring(domain.indexOf('.') + 1);
      }
      return domain.contains(".") && !host.equals(route.getHost())
          ? Optional.of(new Login(host, domain))
          : Optional.empty();
    }

    private static boolean isUnder(String host, String domain) {
      return host.equals(domain) || host.endsWith("." + domain);
    }

    boolean reaches(String other) {
      return isUnder(other, domain) || Routes.covers(other, domain);
    }
  }

  /// A deployer's host that receives the cookies of a login of other stacks.
  public record LoginLeak(String host, Login login) {
    /// Whether a deployer's grants or route hosts allow it.
    public boolean isGranted(List<Share> shares, List<String> routeHosts) {
      var granted =
          shares.stream()
              .filter(share -> share.getKind() == ShareKind.SHARE_KIND_HOST)
              .map(Share::getName);
      return Stream.concat(granted, routeHosts.stream()).anyMatch(it -> Routes.covers(it, host));
    }
  }

  /// A deployer's host on which another stack has a route too.
  public record SharedHost(String host, String otherStack) {}

  public CookieScopes(ClusterState state) {
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()) {
        add(Stacks.owner(Kinds.SERVICE, service), service.getSpec().getRoutesList());
      }
    }
    for (var stack : state.objects(Kinds.STACK).values()) {
      var name = stack.getSpec().getName();
      add(name, stack.getHeldRoutesList());
      stack.getRevisionsList().reversed().stream()
          .filter(revision -> revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED)
          .limit(1)
          .flatMap(revision -> Stacks.definition(state, revision).getServicesList().stream())
          .map(each -> RouteLabels.expected(ServiceSpec.getDefaultInstance(), each.getSpec()))
          .forEach(spec -> add(name, spec.getRoutesList()));
    }
  }

  private void add(String stack, List<Route> routes) {
    for (var route : routes) {
      stacksByHost.computeIfAbsent(route.getHost(), _ -> new TreeSet<>()).add(stack);
      Login.of(route)
          .ifPresent(
              login -> stacksByLogin.computeIfAbsent(login, _ -> new HashSet<>()).add(stack));
    }
  }

  /// Returns a deployer's hosts under the domains of logins that other stacks use or serve.
  ///
  /// @param isOwn whether the deployer has a stack
  public Set<LoginLeak> loginLeaks(Predicate<String> isOwn) {
    var logins =
        stacksByLogin.entrySet().stream()
            .filter(each ->
                !each.getValue().stream().allMatch(isOwn)
                    || !stacks(each.getKey().host()).stream().allMatch(isOwn))
            .map(Map.Entry::getKey)
            .toList();
    var leaks = new LinkedHashSet<LoginLeak>();
    for (var host : hosts(isOwn)) {
      logins.stream()
          .filter(login -> login.reaches(host))
          .forEach(login -> leaks.add(new LoginLeak(host, login)));
    }
    return leaks;
  }

  /// Returns a deployer's hosts on which other stacks have routes.
  ///
  /// @param isOwn whether the deployer has a stack
  public Set<SharedHost> sharedHosts(Predicate<String> isOwn) {
    var shared = new LinkedHashSet<SharedHost>();
    for (var host : hosts(isOwn)) {
      stacks(host).stream()
          .filter(isOwn.negate())
          .forEach(stack -> shared.add(new SharedHost(host, stack)));
    }
    return shared;
  }

  /// Returns the stacks that have a route on the host.
  public Set<String> stacks(String host) {
    return stacksByHost.getOrDefault(host, Set.of());
  }

  private List<String> hosts(Predicate<String> isOwn) {
    return stacksByHost.keySet().stream()
        .filter(host -> stacks(host).stream().anyMatch(isOwn))
        .toList();
  }
}
