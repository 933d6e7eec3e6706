package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Mutation;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.fact.RoutePorts;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.Features;
import dev.skein.model.RouteText;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Routes from their admission to the nodes' tables.
class RouteDispatchTest {
  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final DispatchWorld world = new DispatchWorld();

  RouteDispatchTest() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(Features.PROGRAM);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    world.node("n1", NodeState.NODE_STATE_READY);
    world.node("n2", NodeState.NODE_STATE_READY);
  }

  private static ServiceSpec.Builder spec(String name, String... routes) {
    var spec = Specs.named(name).toBuilder();
    List.of(routes).forEach(text -> spec.addRoutes(RouteText.parse(text)));
    return spec;
  }

  private void admit(Mutation mutation) throws Rejection {
    world.change(admission.admit(world.store.state(), mutation).changes().getFirst().toBuilder());
  }

  private void create(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    admit(new Mutation.CreateService(request, spec.getName(), world.now));
  }

  private Service update(ServiceSpec.Builder spec) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef(spec.getName()).setSpec(spec).build();
    admit(new Mutation.UpdateService(request, world.now));
    return requireNonNull(world.store.state().service(spec.getName()));
  }

  private long open(String node, int level) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(level);
    return world.open(node, hello);
  }

  private MeshService table(long session) {
    return requireNonNull(world.sent.get(session)).stream()
        .flatMap(message -> message.getMesh().getServicesList().stream())
        .toList()
        .getLast();
  }

  @Test
  void aRouteHasOneOwnerAndAHostOneKindOfTls() throws Rejection {
    create(spec("a", "shop.test:80"));

    assertThatThrownBy(() -> create(spec("b").putLabels("skein.route", "SHOP.test:81")))
        .hasMessageContaining("route shop.test is already in use by service 'a'");
    assertThatThrownBy(() -> create(spec("b", "shop.test/api:81,tls=off")))
        .hasMessageContaining("all routes of a host must agree");

    admit(new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef("a").build()));
    create(spec("b", "shop.test:81,tls=off"));
  }

  @Test
  void routesAndPublishedPortsExcludeEachOther() throws Rejection {
    var own = spec("proxy");
    own.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setTargetPort(443)
        .setPublishedPort(443)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    create(spec("a", "shop.test:80"));
    assertThatThrownBy(() -> create(own)).hasMessageContaining("routes of service 'a'");

    update(spec("a"));
    create(own);
    assertThatThrownBy(() -> update(spec("a", "shop.test:80")))
        .hasMessageContaining("port 443, which is already in use by service 'proxy'");
  }

  @Test
  void onlyANewTargetPortReplacesTasks() throws Rejection {
    create(spec("a", "shop.test:80"));

    assertThat(update(spec("a", "shop.test:80,sticky", "b.test:80")).getSpecVersion()).isOne();
    assertThat(update(spec("a")).getSpecVersion()).isOne();
    var moved = update(spec("a", "shop.test:81"));
    assertThat(moved.getSpecVersion()).isEqualTo(2);
    assertThat(moved.getSpec().getEndpointSpec().getRoutePortsList()).containsExactly(81);
  }

  @Test
  void anOldTaskServesAMovedRouteButNoNewOne() throws Rejection {
    create(spec("a", "shop.test:80"));
    world.task("t1", "a", "n1", TaskState.TASK_STATE_RUNNING);
    update(spec("a", "shop.test:81", "admin.test:82"));

    var state = world.store.state();
    assertThat(Assignment.ports(state, requireNonNull(state.task("t1"))))
        .containsExactly(RoutePorts.of(80));
    assertThat(table(open("n1", Features.PROGRAM)).getEndpoints(0).getPortsList())
        .containsExactly(DispatchWorld.ingress(30_000).toBuilder().setTargetPort(81).build());
  }

  @Test
  void onlyServingNodesGetRoutesAndAllGetEndpoints() throws Rejection {
    create(spec("a", "shop.test:80"));
    world.task("t1", "a", "n1", TaskState.TASK_STATE_RUNNING);
    var present = open("n1", Features.PROGRAM);
    var old = open("n2", Feature.FEATURE_OPERATIONS_VALUE);
    assertThat(table(present).getRoutesCount()).isOne();
    assertThat(table(old).getRoutesList()).isEmpty();
    assertThat(table(old).getEndpointsCount()).isOne();

    var cluster = requireNonNull(world.store.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getRoutingBuilder().setNodeLabel("edge");
    world.change(ChangeSets.update(cluster.build()).toBuilder());
    assertThat(table(present).getRoutesList()).isEmpty();

    var node = world.nodeOf("n1").toBuilder();
    node.getSpecBuilder().putLabels("edge", "");
    world.change(ChangeSets.update(node.build()).toBuilder());
    assertThat(table(present).getRoutesCount()).isOne();
  }
}
