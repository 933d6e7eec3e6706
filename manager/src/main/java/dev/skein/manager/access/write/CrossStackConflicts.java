package dev.skein.manager.access.write;

import static dev.skein.proto.v1.ShareKind.SHARE_KIND_HOST;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_IMAGE;

import dev.skein.common.text.UserText;
import dev.skein.manager.route.admission.CookieScopes;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.image.ImageName;
import dev.skein.model.network.Networks;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Checks the names that a deployer's service newly takes against those of other stacks: host
/// names, names in networks, and images behind a login. A stack keeps the names that it has,
/// whatever other stacks do later.
final class CrossStackConflicts {
  private static final int HOSTS_NAMED = 3;

  private final Tenant tenant;
  private final List<Service> own = new ArrayList<>();
  private final List<Service> foreign = new ArrayList<>();
  private @Nullable Set<CookieScopes.LoginLeak> leaks;

  CrossStackConflicts(Tenant tenant) {
    this.tenant = tenant;
    for (var service : tenant.state().services().values()) {
      if (!service.getPendingDelete()) {
        (tenant.hasStack(Stacks.owner(Kinds.SERVICE, service)) ? own : foreign).add(service);
      }
    }
  }

  /// @param before the default instance for a new service
  /// @param isGiven whether the deployer has sent a login itself
  void check(
      Service before, Service after, Predicate<RegistryAuth> isGiven, DeployerDenials denials)
      throws Rejection {
    var spec = after.getSpec();
    var present = routes(List.of(before)).map(Routes::address).toList();
    for (var route : spec.getRoutesList()) {
      // A route that moves between services is gone for a moment, so it counts as new from the
      // start.
      if (!present.contains(Routes.address(route))) {
        checkRestriction(route.getHost(), denials);
      }
      if (routes(own).map(Routes::address).noneMatch(Routes.address(route)::equals)) {
        checkHost(route.getHost(), denials);
      }
    }
    for (var network : Networks.overlays(spec.getTaskTemplate())) {
      var names = Networks.dnsNames(spec, network);
      names.removeAll(Networks.dnsNames(before.getSpec(), network));
      checkNames(names, network, denials);
    }
    var images = new ArrayList<>(SpecRights.images(spec));
    if (!after.getRegistryAuthsMap().equals(before.getRegistryAuthsMap())) {
      // A failed update rolls back to the previous images, but keeps the new login.
      images.addAll(SpecRights.images(after.getPreviousSpec()));
    }
    for (var image : images) {
      checkLogin(image, after.getRegistryAuthsMap().get(image.host()), isGiven, denials);
    }
  }

  private static Stream<Route> routes(List<Service> services) {
    return services.stream().flatMap(service -> service.getSpec().getRoutesList().stream());
  }

  /// A stack also keeps the hosts of the routes that its deployment holds closed.
  private Stream<Route> foreignRoutes() {
    return Stream.concat(
        routes(foreign),
        tenant.state().objects(Kinds.STACK).values().stream()
            .filter(stack -> !tenant.hasStack(stack.getSpec().getName()))
            .flatMap(stack -> stack.getHeldRoutesList().stream()));
  }

  /// The principal of a running deployment has the rights from when it began.
  private List<String> routeHosts() {
    var principal = tenant.principal();
    var user = tenant.state().byName(Kinds.USER, principal.getUser());
    return user == null ? principal.getRouteHostsList() : user.getSpec().getRouteHostsList();
  }

  /// Refuses new routes that make a host of the deployer receive other stacks' login cookies.
  ///
  /// @param changed the state with the changes
  void checkCookies(Service before, Service after, ClusterState changed, DeployerDenials denials)
      throws Rejection {
    if (before.getSpec().getRoutesList().containsAll(after.getSpec().getRoutesList())) {
      return;
    }
    if (leaks == null) {
      leaks = new CookieScopes(changed).loginLeaks(tenant::hasStack);
      leaks.removeAll(new CookieScopes(tenant.state()).loginLeaks(tenant::hasStack));
    }
    for (var leak : leaks) {
      if (!leak.isGranted(tenant.principal().getSharesList(), routeHosts())) {
        throw denials.unshared(
            SHARE_KIND_HOST,
            leak.host(),
            "would receive the login cookies that another stack has for the domain "
                + leak.login().domain());
      }
    }
  }

  private void checkRestriction(String host, DeployerDenials denials) throws Rejection {
    var principal = tenant.principal();
    var allowed = routeHosts();
    if (!allowed.isEmpty()
        && Stream.concat(allowed.stream(), tenant.shares(SHARE_KIND_HOST))
            .noneMatch(each -> Routes.covers(each, host))) {
      throw denials.of(
          "the host %1$s is not one of your route hosts (%2$s); an admin can allow it with \"skein user update %3$s --route-host-add %1$s\""
              .formatted(host, UserText.some(allowed, HOSTS_NAMED), principal.getUser()));
    }
  }

  private void checkHost(String host, DeployerDenials denials) throws Rejection {
    if (foreignRoutes().anyMatch(route -> route.getHost().equals(host))) {
      denials.requireShared(SHARE_KIND_HOST, host, "has routes outside your stacks");
    }
    if (foreignRoutes()
        .anyMatch(it -> it.hasForwardAuth() && AuthAddress.of(it).host().equals(host))) {
      denials.requireShared(SHARE_KIND_HOST, host, "authenticates routes outside your stacks");
    }
    var state = tenant.state();
    if (ApiPortSettings.settings(state).getNamesList().contains(host)
        || state.managers().stream()
            .anyMatch(manager -> host.equalsIgnoreCase(manager.getDescription().getHostname()))) {
      denials.requireShared(SHARE_KIND_HOST, host, "is a name of the managers");
    }
    var wildcard = "*" + host.substring(Math.max(0, host.indexOf('.')));
    if (Routes.isWildcard(host)) {
      denials.requireShared(SHARE_KIND_HOST, host, "is a wildcard");
    } else if (!tenant.isShared(SHARE_KIND_HOST, wildcard)
        && foreignRoutes().anyMatch(route -> route.getHost().equals(wildcard))) {
      denials.requireShared(SHARE_KIND_HOST, host, "lies under a wildcard outside your stacks");
    }
  }

  /// A task looks a name up in all its networks before it asks its node's name servers.
  private void checkNames(Set<String> names, String id, DeployerDenials denials) throws Rejection {
    var network = tenant.state().objects(Kinds.NETWORK).get(id);
    var asked =
        foreign.stream()
            .map(service -> Networks.overlays(service.getSpec().getTaskTemplate()))
            .filter(networks -> networks.contains(id))
            .flatMap(List::stream)
            .collect(Collectors.toSet());
    if (network == null
        || (asked.isEmpty() && tenant.hasStack(Stacks.owner(Kinds.NETWORK, network)))) {
      return;
    }
    var taken = new HashSet<String>();
    foreign.forEach(
        service -> asked.forEach(each -> taken.addAll(Networks.dnsNames(service.getSpec(), each))));
    for (var name : names) {
      var owners = tenant.owners(name, tenant.knownStacks());
      if (!name.matches("[\\w-]+")
          || taken.contains(name)
          || !(owners.isEmpty() || tenant.areOwn(owners))) {
        throw denials.of(
            ("others in the network %s could take the name %s for another service: give the"
                    + " service, its aliases and its hostname names of their own, without dots")
                .formatted(network.getSpec().getName(), name));
      }
    }
  }

  /// A node runs an image that it already has without asking for a login.
  void checkLogin(
      ImageName image,
      @Nullable RegistryAuth login,
      Predicate<RegistryAuth> isGiven,
      DeployerDenials denials)
      throws Rejection {
    if (Tenant.isInLibrary(image) || tenant.mayUse(image)) {
      return;
    }
    var name = SpecRights.repository(image);
    if (login != null
        && !isGiven.test(login)
        && users(own, image)
            .noneMatch(each -> login.equals(each.getRegistryAuthsMap().get(image.host())))) {
      throw denials.unshared(
          SHARE_KIND_IMAGE,
          name,
          "needs your own login (--with-registry-auth) in place of the stored one");
    }
    if (users(own, image).findAny().isEmpty()
        && users(foreign, image).anyMatch(each -> each.containsRegistryAuths(image.host()))) {
      throw denials.unshared(SHARE_KIND_IMAGE, name, "was pulled with the login of others");
    }
  }

  private static Stream<Service> users(List<Service> services, ImageName image) {
    return services.stream()
        .filter(service ->
            SpecRights.images(service.getSpec()).stream()
                .anyMatch(each -> each.fullRepository().equals(image.fullRepository())));
  }
}
