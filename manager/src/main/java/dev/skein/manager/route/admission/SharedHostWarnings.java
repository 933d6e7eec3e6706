package dev.skein.manager.route.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.stack.state.StackDeployers;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.stream.Stream;

/// Warns of hosts on which one stack gets the requests or the cookies of another. The warnings name
/// other stacks, so they are only for admins. They are no losses, so they refuse nothing. Pure.
public final class SharedHostWarnings {
  private static final int NAMED_MAX = 3;

  /// @param stack empty for a service of no stack
  /// @param isAsked whether the request is about this route
  private record Use(String stack, String service, Route route, boolean isAsked) {
    String host() {
      return route.getHost();
    }

    String owner() {
      return stack.isEmpty() ? "service " + service : "stack " + stack;
    }
  }

  private SharedHostWarnings() {}

  /// Returns the warnings about all routes of a stack.
  public static List<String> ofStack(ClusterState state, String stack) {
    return of(state, (service, _) -> Stacks.owner(Kinds.SERVICE, service).equals(stack));
  }

  /// Returns the warnings about the routes that the changes add or alter.
  public static List<String> ofChanges(ClusterState before, List<Change> changes) {
    if (changes.stream()
        .map(change -> change.hasCreate() ? change.getCreate() : change.getUpdate())
        .allMatch(object -> object.getService().getSpec().getRoutesCount() == 0)) {
      return List.of();
    }
    var set = ChangeSet.newBuilder().addAllChanges(changes).build();
    return of(
        before.apply(before.index() + 1, List.of(set)).state(),
        (service, route) -> {
          var was = before.service(service.getId());
          return was == null || !was.getSpec().getRoutesList().contains(route);
        });
  }

  private static List<String> of(ClusterState state, BiPredicate<Service, Route> isAsked) {
    var uses = new ArrayList<Use>();
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()) {
        var stack = Stacks.owner(Kinds.SERVICE, service);
        for (var route : service.getSpec().getRoutesList()) {
          uses.add(
              new Use(stack, service.getSpec().getName(), route, isAsked.test(service, route)));
        }
      }
    }
    return Stream.concat(sharedHosts(uses), sharedCookies(state, uses))
        .distinct()
        .sorted()
        .toList();
  }

  private static Stream<String> sharedHosts(List<Use> uses) {
    var warnings = Stream.<String>builder();
    for (var own : uses.stream().filter(Use::isAsked).toList()) {
      var others =
          uses.stream()
              .filter(
                  use -> !use.stack().equals(own.stack()) && Routes.covers(own.host(), use.host()))
              .map(use -> "%s (%s)".formatted(use.owner(), Routes.address(use.route())))
              .sorted()
              .toList();
      if (!others.isEmpty()) {
        warnings.add(
            "the host %s is shared with %s: a route's access control does not cover the other routes, and they can receive its cookies; use separate hosts unless these services trust each other"
                .formatted(own.host(), UserText.some(others, NAMED_MAX)));
      }
    }
    return warnings.build();
  }

  /// @param host the authenticator's
  /// @param domain the narrowest that its cookie can have
  private record Login(String host, String domain) {
    /// A login on another host works only if its cookie covers both hosts.
    static Optional<Login> of(Route route) {
      var host = route.hasForwardAuth() ? AuthAddress.of(route).host() : route.getHost();
      var domain = host;
      while (domain.contains(".") && !isUnder(route.getHost(), domain)) {
        domain = domain.substring(domain.indexOf('.') + 1);
      }
      return domain.contains(".") && !host.equals(route.getHost())
          ? Optional.of(new Login(host, domain))
          : Optional.empty();
    }
  }

  private static boolean isUnder(String host, String domain) {
    return host.equals(domain) || host.endsWith("." + domain);
  }

  private static Stream<String> sharedCookies(ClusterState state, List<Use> uses) {
    var logins = new HashMap<Login, Boolean>();
    for (var use : uses) {
      Login.of(use.route())
          .ifPresent(login -> logins.merge(login, use.isAsked(), Boolean::logicalOr));
    }
    var warnings = Stream.<String>builder();
    logins.forEach((login, isGuardAsked) -> {
      var serving = uses.stream().filter(use -> use.host().equals(login.host())).toList();
      var isAsked = isGuardAsked || serving.stream().anyMatch(Use::isAsked);
      var receivers =
          uses.stream()
              .filter(use -> (isAsked || use.isAsked()) && isUnder(use.host(), login.domain()))
              .filter(use -> serving.stream().noneMatch(it -> it.stack().equals(use.stack())))
              .filter(use -> !StackDeployers.of(state, use.stack()).isEmpty())
              .map(use -> "%s (%s)".formatted(use.host(), use.owner()))
              .distinct()
              .sorted()
              .toList();
      if (!receivers.isEmpty()) {
        warnings.add(
            "a login cookie of %s for the domain %s also reaches the deployers of %s: move those routes to another domain, and restrict the deployers with \"skein user update USER --route-host-add HOST\""
                .formatted(login.host(), login.domain(), UserText.some(receivers, NAMED_MAX)));
      }
    });
    return warnings.build();
  }
}
