package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/// A deployer's restriction to certain hosts, and the hosts that receive other stacks' cookies.
class RouteHostsTest extends DeployerWorld {
  private static final String WEB = "shop_web";
  private static final String LOGIN = ",forward-auth=auth.corp.test/check";
  private static final String WIKI = "wiki.corp.test:80" + LOGIN;

  private UserSpec alice() {
    return Objects.requireNonNull(world.state().byName(Kinds.USER, "alice")).getSpec();
  }

  private void save(UserSpec.Builder spec) throws Rejection {
    var request = UpdateObjectRequest.newBuilder().setRef("alice");
    request.getObjectBuilder().getUserBuilder().setSpec(spec);
    ask(ADMIN, new Mutation.UpdateObject(request.build(), ids.next(), world.now()));
  }

  private void restrict(String... hosts) throws Rejection {
    save(alice().toBuilder().clearRouteHosts().addAllRouteHosts(List.of(hosts)));
  }

  private void grant(String host) throws Rejection {
    save(
        alice().toBuilder()
            .addShares(Share.newBuilder().setKind(ShareKind.SHARE_KIND_HOST).setName(host)));
  }

  private static ServiceSpec.Builder routed(String name, String... routes) {
    return named(name).addAllRoutes(Stream.of(routes).map(RouteText::parse).toList());
  }

  private static void refused(ThrowingCallable request) {
    assertThatThrownBy(request).hasMessageContaining("skein user update alice --route-host-add");
  }

  @Test
  void aRestrictedDeployerAddsRoutesOnlyOnTheirHostsAndGrants() throws Rejection {
    create(routed("shop_free", "free.test:80"));
    restrict("Shop.Test.", "*.shop.test");
    grant("granted.test");
    create(routed(WEB, "shop.test:80", "www.shop.test:80", "granted.test:80"));
    for (var route :
        List.of(
            "blog.test:80",
            "myshop.test:80",
            "a.b.shop.test:80",
            "free.test/more:80",
            "blog.test,redirect=shop.test")) {
      refused(() -> create(routed("shop_more", route)));
    }
    refused(() -> create(named("shop_more").putLabels("skein.route", "blog.test:80")));
    create(
        named("shop_traefik")
            .putLabels("traefik.http.routers.a.rule", "Host(`blog.test`)")
            .putLabels("traefik.http.services.a.loadbalancer.server.port", "80"));
    assertThat(service("shop_traefik").getSpec().getRoutesList()).isEmpty();
    assertThatThrownBy(
            () -> create(named("shop_more").addRoutes(Route.newBuilder().setTargetPort(80))))
        .hasMessageContaining("host");
    assertThatThrownBy(() -> create(routed("shop_more", "*.shop.test:80")))
        .hasMessageContaining("is a wildcard");
  }

  @Test
  void anExistingRouteStaysButNoRollbackBringsItBack() throws Rejection {
    entry(WEB).setSpec(routed(WEB, "old.test,redirect=shop.test"));
    deployed();
    restrict("shop.test");
    scale(WEB, 2);
    deployed();
    spec(WEB).clearRoutes();
    deployed();
    refused(() -> rollBackService(WEB));
    refused(() -> rollBack(1));
  }

  @Test
  void aRunningDeploymentObeysANewRestriction() throws Rejection {
    entry("shop_db").setSpec(named("shop_db"));
    entry(WEB).setSpec(routed(WEB, "blog.test:80"));
    depend(WEB, "shop_db", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    deploy();
    restrict("shop.test");
    world.passWorking(Duration.ofSeconds(30));
    assertThat(status().getMessage()).contains("--route-host-add blog.test");
    assertThat(names()).containsExactly("shop_db");
  }

  @Test
  void onlyAnAsteriskOrTheAdminRoleRemovesTheRestriction() throws Rejection {
    restrict("shop.test");
    save(alice().toBuilder().clearRouteHosts().setRole(UserRole.USER_ROLE_VIEWER));
    assertThatThrownBy(() -> restrict("blog.test")).hasMessageContaining("only a deployer");
    save(alice().toBuilder().clearRouteHosts().setRole(UserRole.USER_ROLE_DEPLOYER));
    assertThat(caller().getRouteHostsList()).containsExactly("shop.test");
    assertThatThrownBy(() -> restrict("shop.test/path")).hasMessageContaining("invalid host");
    restrict("shop.test", "*");
    assertThat(alice().getRouteHostsList()).isEmpty();
    restrict("shop.test");
    save(alice().toBuilder().clearStacks().setRole(UserRole.USER_ROLE_ADMIN));
    assertThat(alice().getRouteHostsList()).isEmpty();
  }

  @Test
  void aHostStaysWithTheStackThatHoldsItsRouteClosed() throws Rejection {
    isAdmin = true;
    create(named("blog_web"));
    var stack = Stack.newBuilder().setId("blog").addHeldRoutes(RouteText.parse("blog.test:80"));
    stack.getSpecBuilder().setName("blog");
    stack.addRevisionsBuilder().setNumber(1).setState(DeploymentState.DEPLOYMENT_STATE_FAILED);
    world.change(ChangeSets.create(Kinds.STACK, stack.build()));
    isAdmin = false;
    assertThatThrownBy(() -> create(routed(WEB, "blog.test/marker:80")))
        .hasMessageContaining("has routes outside your stacks");
  }

  private void protectWiki() throws Rejection {
    isAdmin = true;
    create(routed("auth_web", "auth.corp.test:80"));
    create(routed("wiki_web", WIKI));
    isAdmin = false;
  }

  private static void needsGrant(String host, ThrowingCallable request) {
    assertThatThrownBy(request)
        .hasMessageContaining("login cookies")
        .hasMessageContaining("skein user update alice --share-add host:" + host);
  }

  private static List<String> needingConsent(List<Loss> losses) {
    return losses.stream()
        .filter(loss -> loss.getNeedsConsent())
        .filter(loss -> loss.getType() == LossType.LOSS_TYPE_DEPLOYER_ACCESS)
        .map(Loss::getText)
        .toList();
  }

  @Test
  void aHostInTheDomainOfAnotherStacksLoginNeedsAGrant() throws Rejection {
    protectWiki();
    for (var host : List.of("x.corp.test", "a.b.corp.test", "corp.test")) {
      needsGrant(host, () -> create(routed(WEB, host + ":80")));
      needsGrant(host, () -> create(routed(WEB, host + ",redirect=shop.test,tls=off")));
      needsGrant(host, () -> create(named(WEB).putLabels("skein.route", host + ":80")));
    }
    assertThatThrownBy(() -> create(routed(WEB, "*.x.corp.test:80")))
        .hasMessageContaining("--share-add host:*.x.corp.test");
    entry(WEB).setSpec(routed(WEB, "x.corp.test:80"));
    needsGrant("x.corp.test", this::deploy);
    assertThat(create(routed("shop_free", "mycorp.test:80")).losses()).isEmpty();

    grant("x.corp.test");
    assertThat(deployed().getLossesList()).isEmpty();
    grant("*.x.corp.test");
    assertThat(create(routed("shop_all", "*.x.corp.test:80")).losses()).isEmpty();
    restrict("*.corp.test");
    assertThat(create(routed("shop_listed", "y.corp.test:80")).losses()).isEmpty();
  }

  @Test
  void usingAnotherStacksLoginNeedsAGrantButUsingOnesOwnDoesNot() throws Rejection {
    isAdmin = true;
    create(routed("auth_web", "auth.corp.test:80"));
    create(
        routed("docs_web", "d.corp.test:80,forward-auth=d.corp.test/auth", "d.corp.test/auth:81"));
    isAdmin = false;
    create(routed(WEB, "x.corp.test:80"));
    needsGrant("x.corp.test", () -> create(routed("shop_in", "x.corp.test/in:80" + LOGIN)));

    create(routed("shop_id", "id.shop.test:80", "a.shop.test:81,forward-auth=id.shop.test"));
    assertThat(create(routed("shop_more", "b.shop.test:80")).losses()).isEmpty();
  }

  @Test
  void aHostFromBeforeTheLoginKeepsDeployingEvenIfItsRouteIsGoneForAMoment() throws Rejection {
    entry(WEB).setSpec(routed(WEB, "x.corp.test:80"));
    deployed();
    protectWiki();

    container(WEB).addEnv("VERSION=2");
    spec(WEB).addRoutes(RouteText.parse("x.corp.test/api:81"));
    assertThat(deployed().getLossesList()).isEmpty();
    spec(WEB).getModeBuilder().getGlobalBuilder();
    assertThat(needingConsent(deployed().getLossesList())).isEmpty();
    spec(WEB).clearRoutes();
    entry("shop_next").setSpec(routed("shop_next", "x.corp.test:80"));
    deployed();
    assertThat(service("shop_next").getSpec().getRoutesCount()).isEqualTo(1);
    needsGrant("y.corp.test", () -> create(routed("shop_more", "y.corp.test:80")));
  }

  @Test
  void aLoginAboveADeployersHostNeedsConsentOnce() throws Rejection {
    create(routed(WEB, "shop.corp.test:80"));
    isAdmin = true;
    assertThat(create(routed("auth_web", "auth.corp.test:80")).losses()).isEmpty();

    assertThat(needingConsent(create(routed("wiki_web", WIKI)).losses()))
        .singleElement(STRING)
        .contains("cookies of auth.corp.test", "domain corp.test")
        .doesNotContain("shop");
    assertThat(create(routed("docs_web", "docs.corp.test:80" + LOGIN)).losses()).isEmpty();
    assertThat(needingConsent(create(routed("shop_api", "api.corp.test:80")).losses()))
        .singleElement(STRING)
        .contains("deployers of api.corp.test");
    var labelled =
        routed("shop_all", "*.all.corp.test:80")
            .putLabels("skein.accept-losses", "deployer-access");
    assertThat(create(labelled).losses()).singleElement().matches(it -> !it.getNeedsConsent());
    grant("new.corp.test");
    assertThat(create(routed("shop_new", "new.corp.test:80")).losses()).isEmpty();
  }

  @Test
  void aDeployerGetsAStackInTheDomainOfALoginOnlyWithTheGrant() throws Rejection {
    protectWiki();
    isAdmin = true;
    assertThat(create(routed("blog_web", "blog.corp.test:80")).losses()).isEmpty();

    assertThatThrownBy(() -> save(alice().toBuilder().addStacks("blog")))
        .hasMessageContaining("--share-add host:blog.corp.test");
    grant("blog.corp.test");
    save(alice().toBuilder().addStacks("blog"));
    save(alice().toBuilder().clearShares());
    assertThat(alice().getStacksList()).contains("blog");
  }

  @Test
  void sharingAHostWithADeployersStackNeedsConsentOrAGrant() throws Rejection {
    entry(WEB).setSpec(routed(WEB, "site.test/marker:80", "granted.test/marker:80"));
    deployed();
    grant("granted.test");
    isAdmin = true;

    assertThat(needingConsent(create(routed("blog_web", "site.test:80")).losses()))
        .singleElement(STRING)
        .contains("share the host site.test");
    assertThat(create(routed("blog_api", "site.test/api:80", "granted.test:80")).losses())
        .isEmpty();
    assertThat(dryRun().answer().getLossesList()).isEmpty();
    create(routed("one_web", "admins.test:80"));
    assertThat(create(routed("two_web", "admins.test/two:80")).warnings())
        .noneMatch(it -> it.contains("cookies"));
  }
}
