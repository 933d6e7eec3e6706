package dev.skein.manager.access.write;

import static dev.skein.proto.v1.ShareKind.SHARE_KIND_HOST;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_IMAGE;

import dev.skein.common.text.LetterCase;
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
import dev.skein.proto.v1.ServiceSpec;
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
  private final Tenant tenant;
  private final List<Service> own = new ArrayList<>();
  private final List<Service> foreign = new ArrayList<>();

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
    for (var route : spec.getRoutesList()) {
      if (routes(own).map(Routes::address).noneMatch(Routes.address(route)::equals)) {
        checkHost(route.getHost(), denials);
      }
    }
    for (var network : Networks.overlays(spec.getTaskTemplate())) {
      var names = names(spec, network);
      names.removeAll(names(before.getSpec(), network));
      checkNames(names, network, denials);
    }
    var images = new ArrayList<>(SpecRights.images(spec));
    if (!after.getRegistryAuthsMap().equals(before.getRegistryAuthsMap())) {
      // A failed update rolls back to the previous images, but keeps the new login.
      images.addAll(SpecRights.images(after.getPreviousSpec()));
    }
    for (var image : images) {
      if (!Tenant.isInLibrary(image) && !tenant.mayUse(image)) {
        checkLogin(image, after.getRegistryAuthsMap().get(image.host()), isGiven, denials);
      }
    }
  }

  private static Stream<Route> routes(List<Service> services) {
    return services.stream().flatMap(service -> service.getSpec().getRoutesList().stream());
  }

  private void checkHost(String host, DeployerDenials denials) throws Rejection {
    if (routes(foreign).anyMatch(route -> route.getHost().equals(host))) {
      denials.requireShared(SHARE_KIND_HOST, host, "has routes outside your stacks");
    }
    if (routes(foreign)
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
        && routes(foreign).anyMatch(route -> route.getHost().equals(wildcard))) {
      denials.requireShared(SHARE_KIND_HOST, host, "lies under a wildcard outside your stacks");
    }
  }

  /// Returns the names of the service and its tasks in a network, in lower case.
  private static Set<String> names(ServiceSpec spec, String network) {
    var names = new HashSet<String>();
    for (var joined : spec.getTaskTemplate().getNetworksList()) {
      if (joined.getTarget().equals(network)) {
        Stream.of(
                List.of(spec.getName(), spec.getTaskTemplate().getContainerSpec().getHostname()),
                spec.getAliasesList(),
                joined.getAliasesList())
            .flatMap(List::stream)
            .forEach(name -> names.add(LetterCase.lower(name)));
      }
    }
    names.remove("");
    return names;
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
    foreign.forEach(service -> asked.forEach(each -> taken.addAll(names(service.getSpec(), each))));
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
  private void checkLogin(
      ImageName image,
      @Nullable RegistryAuth login,
      Predicate<RegistryAuth> isGiven,
      DeployerDenials denials)
      throws Rejection {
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
        .filter(
            service ->
                SpecRights.images(service.getSpec()).stream()
                    .anyMatch(each -> each.fullRepository().equals(image.fullRepository())));
  }
}
