package dev.skein.manager.access.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.admission.CookieScopes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.StackDeployers;
import dev.skein.model.access.Principals;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/// Validates changes to users.
public final class UserAdmission implements KindRules<User> {
  private static final int STACKS_MAX = 100;
  private static final int SHARES_MAX = 100;
  private static final int ROUTE_HOSTS_MAX = 100;
  private static final int HOSTS_NAMED = 5;

  /// Names have no `=`, spaces or commas, so that none looks like `uid=0` in the audit log.
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.@-]{0,63}");

  private static final Set<String> RESERVED =
      Set.of(Principals.LEADER.getUser(), Principals.NOBODY.getUser(), "unknown");
  private static final Pattern STACK = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}(-\\*)?");
  private static final Pattern SHARED = Pattern.compile("[!-~]{1,255}");

  @Override
  public Kind<User> kind() {
    return Kinds.USER;
  }

  @Override
  public AdmissionResult create(ClusterState state, User asked, String id) throws Rejection {
    var name = asked.getSpec().getName();
    if (!NAME.matcher(name).matches()) {
      throw invalid(
          "invalid user name '%s': use 1 to 64 of a-z, A-Z, 0-9, '-', '_', '.' and '@', with a"
              + " letter or digit first",
          name);
    }
    if (RESERVED.contains(LetterCase.lower(name))) {
      throw invalid("the user name '%s' is reserved for the audit log: choose another", name);
    }
    var user = User.newBuilder().setId(id).setSpec(checked(asked.getSpec(), List.of()));
    checkCookies(state, UserSpec.getDefaultInstance(), user.getSpec());
    return AdmissionResult.of(id, ChangeSets.create(kind(), user.build()));
  }

  /// Updates a user. If the new spec has no name, the user keeps the old name.
  @Override
  public AdmissionResult update(ClusterState state, Mutation.UpdateObject update) throws Rejection {
    var user = ObjectLookup.object(state, kind(), update.request().getRef());
    var asked = kind().in(update.request().getObject());
    var version = user.getVersion();
    Mutation.requireVersion(asked.hasVersion(), asked.getVersion(), version.getIndex(), version);
    var name = user.getSpec().getName();
    if (!List.of("", name).contains(asked.getSpec().getName())) {
      throw invalid("user %s can't be renamed: create another one", name);
    }
    var sso = (asked.getSpec().hasSso() ? asked : user).getSpec().getSso();
    var spec = asked.getSpec().toBuilder().setName(name).setSso(sso).build();
    var updated = user.toBuilder().setSpec(checked(spec, user.getSpec().getRouteHostsList()));
    checkCookies(state, user.getSpec(), updated.getSpec());
    return AdmissionResult.of(user.getId(), ChangeSets.update(kind(), updated.build()));
  }

  @Override
  public AdmissionResult remove(ClusterState state, String ref) throws Rejection {
    var user = ObjectLookup.object(state, kind(), ref);
    var changes =
        new ArrayList<>(List.of(ChangeSets.remove(kind(), user.getId(), user.getVersion())));
    changes.addAll(TokenAdmission.removal(state, token -> token.getUserId().equals(user.getId())));
    return new AdmissionResult(user.getId(), changes, List.of());
  }

  /// A deployer who gets a stack needs the grants for its hosts that receive other stacks' login
  /// cookies. Taking stacks or grants away is never refused.
  private static void checkCookies(ClusterState state, UserSpec was, UserSpec is) throws Rejection {
    var scopes = new CookieScopes(state);
    var hosts =
        scopes.loginLeaks(stack -> StackDeployers.deploys(is, stack)).stream()
            .filter(leak -> !leak.isGranted(is.getSharesList(), is.getRouteHostsList()))
            .map(CookieScopes.LoginLeak::host)
            .filter(host ->
                scopes.stacks(host).stream().noneMatch(stack -> StackDeployers.deploys(was, stack)))
            .distinct()
            .toList();
    if (!hosts.isEmpty()) {
      throw Rejection.precondition(
          "user %s would receive the login cookies of other stacks on %s: move those routes to"
              + " another domain, or allow it with \"%s host:%s\"",
          is.getName(),
          UserText.some(hosts, HOSTS_NAMED),
          was.getName().isEmpty() ? "--share" : "--share-add",
          hosts.getFirst());
    }
  }

  /// Validates the spec and returns it without duplicate stacks and shares.
  private static UserSpec.Builder checked(UserSpec spec, List<String> presentHosts)
      throws Rejection {
    var role = spec.getRole();
    if (role == UserRole.USER_ROLE_UNSPECIFIED || role == UserRole.UNRECOGNIZED) {
      throw invalid("a user needs a role: viewer, deployer or admin");
    }
    if (role == UserRole.USER_ROLE_DEPLOYER && spec.getStacksCount() == 0) {
      throw invalid("a deployer needs at least one stack to manage");
    }
    if (role == UserRole.USER_ROLE_ADMIN && spec.getStacksCount() > 0) {
      throw invalid(
          "an admin may do everything and can't be limited to stacks (%s): leave them out, or"
              + " choose the role deployer",
          spec.getStacks(0));
    }
    if (role != UserRole.USER_ROLE_DEPLOYER && spec.getSharesCount() > 0) {
      throw invalid("only a deployer has shares: they are what the services of its stacks may use");
    }
    var stacks = new LinkedHashSet<>(spec.getStacksList());
    var shares = new LinkedHashSet<>(spec.getSharesList());
    if (stacks.size() > STACKS_MAX || shares.size() > SHARES_MAX) {
      throw invalid("a user may have at most %d stacks and %d shares", STACKS_MAX, SHARES_MAX);
    }
    for (var stack : stacks) {
      if (!STACK.matcher(stack).matches()) {
        throw invalid(
            "invalid stack name '%s': use 1 to 63 of a-z, A-Z, 0-9, '-', '_' and '.', with a"
                + " letter or digit first; a pattern ends in '-*'",
            stack);
      }
    }
    for (var share : shares) {
      check(share);
    }
    SpecLimits.checkLabels("user", spec.getLabelsMap());
    var sso = SignOnRules.checked(spec.getSso());
    var checked =
        sso.getSerializedSize() == 0 ? spec.toBuilder().clearSso() : spec.toBuilder().setSso(sso);
    checked.clearRouteHosts().addAllRouteHosts(routeHosts(spec, presentHosts));
    return checked.clearStacks().addAllStacks(stacks).clearShares().addAllShares(shares);
  }

  /// A spec without hosts keeps the present ones, because older clients send none. A viewer keeps
  /// them too, so that a deployer is still restricted after a time as a viewer.
  private static List<String> routeHosts(UserSpec spec, List<String> present) throws Rejection {
    List<String> asked = spec.getRouteHostsList();
    if (asked.contains(Routes.ANY_HOST)) {
      return List.of();
    } else if (asked.isEmpty() || asked.equals(present)) {
      return spec.getRole() == UserRole.USER_ROLE_ADMIN ? List.of() : present;
    } else if (spec.getRole() != UserRole.USER_ROLE_DEPLOYER) {
      throw invalid(
          "only a deployer can be restricted to route hosts: leave them out, or choose that role");
    } else if (asked.size() > ROUTE_HOSTS_MAX) {
      throw invalid("a user may have at most %d route hosts: use a wildcard", ROUTE_HOSTS_MAX);
    }
    try {
      return asked.stream().map(RouteCheck::host).distinct().toList();
    } catch (IllegalArgumentException e) {
      throw invalid("%s", String.valueOf(e.getMessage()));
    }
  }

  private static void check(Share share) throws Rejection {
    var name = share.getName();
    if (!SHARED.matcher(name).matches()) {
      throw invalid("invalid share '%s': its name has 1 to 255 characters, without spaces", name);
    }
    switch (share.getKind()) {
      case SHARE_KIND_UNSPECIFIED, UNRECOGNIZED ->
          throw invalid(
              "the share '%s' needs a kind: network, secret, config, volume, image, host or port",
              name);
      case SHARE_KIND_PORT -> {
        if (!name.matches("[1-9][0-9]{0,4}") || Integer.parseInt(name) > RouteCheck.PORT_MAX) {
          throw invalid("invalid share 'port:%s': use a number from 1 to 65535", name);
        }
      }
      default -> {}
    }
  }
}
