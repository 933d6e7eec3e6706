package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeploymentState;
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

/// A deployer's restriction to certain hosts, and the warnings about hosts that stacks share.
class RouteHostsTest extends DeployerWorld {
  private static final String WEB = "shop_web";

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

  @Test
  void onlyAnAdminIsWarnedOfASharedHostAndItIsNoLoss() throws Rejection {
    entry(WEB).setSpec(routed(WEB, "site.test/marker:80"));
    deploy();
    world.passWorking(Duration.ofSeconds(1));
    isAdmin = true;
    var created = create(routed("blog_web", "site.test:80"));
    assertThat(created.warnings())
        .anyMatch(it -> it.contains("site.test is shared with stack shop (site.test/marker)"));
    assertThat(created.losses()).isEmpty();
    assertThat(scale("blog_web", 2).warnings()).noneMatch(it -> it.contains("is shared"));
    assertThat(
            update("blog_web", spec -> spec.getRoutesBuilder(0).addAllow("10.0.0.0/8")).warnings())
        .anyMatch(it -> it.contains("is shared"));
    assertThat(dryRun().answer().getWarningsList())
        .anyMatch(it -> it.contains("shared with stack blog"));
    assertThat(dryRun().answer().getLossesList()).isEmpty();

    isAdmin = false;
    assertThat(dryRun().answer().toString()).doesNotContain("blog");
    assertThat(update(WEB, spec -> spec.getRoutesBuilder(0).setCompress(true)).warnings())
        .noneMatch(it -> it.contains("blog"));
  }

  @Test
  void anAdminIsWarnedOfADeployersHostUnderTheDomainOfALogin() throws Rejection {
    create(routed(WEB, "shop.corp.test:80", "shop.mycorp.test:80"));
    isAdmin = true;
    create(routed("auth_web", "auth.corp.test:80"));
    var sameHost =
        routed(
            "docs_web",
            "docs.corp.test:80,forward-auth=docs.corp.test/auth",
            "docs.corp.test/auth:81");
    assertThat(create(sameHost).warnings()).noneMatch(it -> it.contains("cookie"));
    var created = create(routed("wiki_web", "wiki.corp.test:80,forward-auth=auth.corp.test/check"));
    assertThat(created.warnings())
        .anyMatch(it ->
            it.contains(
                "domain corp.test also reaches the deployers of shop.corp.test (stack shop):"));
    assertThat(created.losses()).isEmpty();
    assertThat(create(routed("shop_api", "api.corp.test:80")).warnings())
        .anyMatch(it -> it.contains("deployers of api.corp.test (stack shop):"));
  }
}
