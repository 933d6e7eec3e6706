package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.replica.Singletons;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

class MeshTableTest {
  private final World world = new World().cluster(0).featureLevel(FeatureLevels.PROGRAM);

  private List<String> endpoints() {
    return new MeshTable(world.state())
        .complete().stream()
            .flatMap(update -> update.getServicesList().stream())
            .flatMap(service -> service.getEndpointsList().stream())
            .map(MeshEndpoint::getTaskId)
            .toList();
  }

  @Test
  void aFrozenSingletonIsNoEndpoint() {
    world.node(
        "a",
        node -> {
          var description = node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
          description.addCapabilitiesBuilder().setName(Singletons.CAPABILITY).setAvailable(true);
          node.getStatusBuilder().setAddr("127.0.0.2");
          return node;
        });
    var spec = World.replicated("beat", 1).setWorkload(Workload.WORKLOAD_SINGLETON);
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(8080);
    var task = world.create(spec).work().slot("beat", 1);
    assertThat(endpoints()).containsExactly(task.getId());

    world.pass(StandbySettings.LEASE);

    assertThat(endpoints()).isEmpty();
  }

  @Test
  void theEndpointOfARouteHasTheCommitOfItsTask() {
    world.node(
        "a",
        node -> {
          node.getStatusBuilder().setAddr("127.0.0.2");
          return node;
        });
    world.create(World.replicated("web", 1).addRoutes(RouteText.parse("a.test:80"))).work();
    var table = new MeshTable(world.state());
    var service = world.service("web").toBuilder();
    service.getCommitBuilder().setId("3f2a9c1d".repeat(5)).setDirty(true);
    var set =
        ChangeSets.of(world.now(), List.of(ChangeSets.update(Kinds.SERVICE, service.build())));
    var before = world.state();
    var applied = before.apply(before.index() + 1, List.of(set));
    table.committed(new Commit(before.index() + 1, before, applied.state(), applied.changes()));

    assertThat(table.complete().getFirst().getServices(0).getEndpointsList())
        .extracting(MeshEndpoint::getCommit)
        .containsExactly("3f2a9c1d-dirty");
  }

  @Test
  void aRemovedServicesHeldRouteReachesTheProxiesClosed() {
    var route = RouteText.parse("a.test/admin:80,basic-auth=users");
    var cluster = world.state().clusterOrEmpty().toBuilder().addHeldRoutes(route).build();
    var table = new MeshTable(world.state());
    var set = ChangeSets.of(world.now(), List.of(ChangeSets.update(Kinds.CLUSTER, cluster)));
    var before = world.state();
    var applied = before.apply(before.index() + 1, List.of(set));
    table.committed(new Commit(before.index() + 1, before, applied.state(), applied.changes()));

    assertThat(table.complete())
        .flatMap(update -> update.getServicesList())
        .flatMap(service -> service.getRoutesList())
        .containsExactly(Routes.closed(route));
  }
}
