package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// The protected paths of removed services stay closed while a less protected route covers them.
class RemovedRoutesTest extends ReviewedStack {
  private AdmissionResult remove(String service) throws Rejection {
    var request = RemoveServiceRequest.newBuilder().setRef(service).build();
    var removed = carryOut(new Mutation.RemoveService(request));
    world.work();
    return removed;
  }

  private void createOutside(String name, String... routes) throws Rejection {
    var spec = ServiceSpec.newBuilder().setName(name);
    routes(spec, routes);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("nginx");
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    carryOut(new Mutation.CreateService(request, ids.next(), world.now()));
  }

  private List<String> closed() {
    return ClusterRoutes.held(world.state()).stream().map(Routes::address).toList();
  }

  private void deployWithAdminPath() throws Rejection {
    routes("web", "a.test:80");
    routes("admin", "a.test/admin:80,basic-auth=users", "a.test/public:81");
    deployed();
  }

  /// Deploys the admin path, and closes 63 paths of 1 KiB, beside which it doesn't fit.
  private void deployWithoutRoom() throws Rejection {
    routes("admin", "a.test/admin%s:80,basic-auth=users".formatted("n".repeat(1000)));
    deployed();
    createOutside("site", "a.test:80");
    for (var from : List.of(100, 121, 142)) {
      var paths =
          IntStream.range(from, from + 21)
              .mapToObj(n -> "a.test/%d%s:80,allow=10.0.0.0/8".formatted(n, "x".repeat(995)));
      createOutside("old", paths.toArray(String[]::new));
      remove("old");
    }
    assertThat(closed()).hasSize(63);
  }

  @Test
  void aRemovalIsRefusedIfItsPathCannotStayClosed() throws Rejection {
    deployWithoutRoom();

    assertThatThrownBy(() -> remove("admin")).hasMessageContainingAll("64 KiB", "--route-rm");
    assertThatThrownBy(() -> admission().remove(world.state(), "shop", true))
        .hasMessageContaining("64 KiB");
    createOutside("other", "b.test:80,allow=10.0.0.0/8");
    assertThat(remove("other").losses()).isEmpty();

    var opened = carryOut(updating("admin", ServiceSpec.Builder::clearRoutes));
    assertThat(opened.losses()).singleElement().matches(it -> it.getNeedsConsent());
    assertThat(remove("admin").losses()).isEmpty();
    assertThat(closed()).hasSize(63);
  }

  @Test
  void anExpiryIsPostponedWhileItsPathCannotStayClosed() throws Rejection {
    deployWithoutRoom();

    world.change(
        ExpiringStacks.reached(StackViews.stack(world.state(), "shop"), false, world.now()));
    world.passWorking(Duration.ofSeconds(5));
    assertThat(names()).contains("admin");
    assertThat(StackViews.stack(world.state(), "shop").getRevisionsList().getLast().getMessage())
        .contains("expiry is postponed", "64 KiB");

    remove("site");
    world.pass(Duration.ofDays(1));
    world.passWorking(Duration.ofSeconds(5));
    assertThat(names()).doesNotContain("admin");
  }

  @Test
  void removingServicesOneByOneOpensNothingAndLeavesNothing() throws Rejection {
    deployWithAdminPath();

    var removed = remove("admin");
    assertThat(removed.losses()).isEmpty();
    assertThat(removed.warnings()).anyMatch(it -> it.startsWith("a.test/admin stays closed"));
    assertThat(closed()).containsExactly("a.test/admin");

    assertThat(remove("web").losses()).isEmpty();
    assertThat(closed()).isEmpty();
  }

  @Test
  void aServiceTakesTheAddressFreelyOnlyWithTheSameProtection() throws Rejection {
    deployWithAdminPath();
    remove("admin");

    var open = updating("web", spec -> routes(spec, "a.test:80", "a.test/admin:80"));
    assertThat(review(open).losses())
        .singleElement()
        .matches(it -> it.getNeedsConsent() && it.getText().endsWith("loses its password"));
    assertThat(deployed().getLossesList()).isEmpty();
    world.work();
    assertThat(world.state().clusterOrEmpty().getHeldRoutesList()).isEmpty();
  }

  @Test
  void aPathStaysClosedWhileADeploymentCreatesTheOpenServiceAgain() throws Rejection {
    deployWithAdminPath();
    remove("admin");

    file.getContentBuilder().removeServices(1);
    spec("web").getModeBuilder().getGlobalBuilder();
    world.afterEachPlan(_ -> assertThat(closed()).contains("a.test/admin"));
    deployed();
    assertThat(closed()).containsExactly("a.test/admin");
  }

  @Test
  void removingAStackClosesWhatAWildcardWouldServe() throws Rejection {
    routes("admin", "a.x.test:80,allow=10.0.0.0/8");
    deployed();
    createOutside("all", "*.x.test:80");

    assertThat(commit(admission().remove(world.state(), "shop", false)).getLossesList()).isEmpty();
    world.work();
    assertThat(closed()).containsExactly("a.x.test");
  }

  @Test
  void anExpiringStackClosesItsPathsWithTheTlsOfTheirHost() throws Rejection {
    routes("admin", "a.test/admin:80,basic-auth=users");
    deployed();
    createOutside("site", "a.test:80");

    world.change(
        ExpiringStacks.reached(StackViews.stack(world.state(), "shop"), false, world.now()));
    world.passWorking(Duration.ofSeconds(5));
    assertThat(names()).doesNotContain("admin");
    assertThat(closed()).containsExactly("a.test/admin");

    carryOut(updating("site", spec -> routes(spec, "a.test:80,tls=off")));
    assertThat(ClusterRoutes.held(world.state()).getFirst().getTls())
        .isEqualTo(service("site").getSpec().getRoutes(0).getTls());
  }
}
