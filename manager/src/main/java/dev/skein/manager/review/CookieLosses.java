package dev.skein.manager.review;

import dev.skein.manager.route.admission.CookieScopes;
import dev.skein.manager.route.admission.CookieScopes.Login;
import dev.skein.manager.route.admission.CookieScopes.LoginLeak;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.stack.state.StackDeployers;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.ShareKind;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Finds the cookies that a change lets a deployer of another stack receive, without a grant. The
/// texts name only what the changed routes name, because the user may not see other stacks. Pure.
final class CookieLosses {
  private CookieLosses() {}

  static List<Loss> of(ClusterState before, ClusterState after, List<ChangedService> changed) {
    var rerouted =
        changed.stream()
            .filter(it -> !RouteReferences.of(it.was()).containsAll(RouteReferences.of(it.is())))
            .toList();
    var deployers = StackDeployers.all(after);
    if (rerouted.isEmpty() || deployers.isEmpty()) {
      return List.of();
    }
    var old = new CookieScopes(before);
    var next = new CookieScopes(after);
    var losses = new ArrayList<Loss>();
    for (var user : deployers) {
      var leaks = next.loginLeaks(stack -> StackDeployers.deploys(user, stack));
      leaks.removeAll(old.loginLeaks(stack -> StackDeployers.deploys(user, stack)));
      leaks.removeIf(leak -> leak.isGranted(user.getSharesList(), user.getRouteHostsList()));
      leaks.forEach(leak -> losses.add(ofLogin(leak, rerouted)));

      var shared = next.sharedHosts(stack -> StackDeployers.deploys(user, stack));
      shared.removeAll(old.sharedHosts(stack -> StackDeployers.deploys(user, stack)));
      shared.stream()
          .map(CookieScopes.SharedHost::host)
          .filter(host ->
              next.stacks(host).stream()
                  .noneMatch(
                      it -> StackDeployers.hasGrant(after, it, ShareKind.SHARE_KIND_HOST, host)))
          .forEach(host -> losses.add(ofSharedHost(host)));
    }
    return losses.stream().map(loss -> ConsentLabels.require(loss, rerouted)).toList();
  }

  private static Loss ofLogin(LoginLeak leak, List<ChangedService> rerouted) {
    var routes = rerouted.stream().flatMap(it -> RouteReferences.of(it.is()).stream()).toList();
    var login = leak.login();
    if (routes.stream().anyMatch(route -> route.getHost().equals(leak.host()))
        && routes.stream().flatMap(route -> Login.of(route).stream()).noneMatch(login::equals)) {
      return Losses.of(
          LossType.LOSS_TYPE_DEPLOYER_ACCESS,
          leak.host(),
          "the deployers of %s receive the login cookies that another stack has for the domain %s",
          leak.host(),
          login.domain());
    }
    return Losses.of(
        LossType.LOSS_TYPE_DEPLOYER_ACCESS,
        login.host(),
        "the login cookies of %s reach a deployer who has a host in the domain %s (see \"skein"
            + " route ls\")",
        login.host(),
        login.domain());
  }

  private static Loss ofSharedHost(String host) {
    return Losses.of(
        LossType.LOSS_TYPE_DEPLOYER_ACCESS,
        host,
        "several stacks share the host %s, so a deployer of one receives the cookies of another",
        host);
  }
}
