package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.route.query.RouteListing;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.StateLimits;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Routes from their admission to the nodes' tables.
class RouteDispatchTest {
  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final DispatchWorld world = new DispatchWorld();

  RouteDispatchTest() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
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

  private long open(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(FeatureLevels.PROGRAM);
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

  private void setApi(int port, String route, String... names) throws Rejection {
    var cluster = requireNonNull(world.store.state().cluster());
    var request = UpdateClusterRequest.newBuilder().setVersion(cluster.getVersion());
    request
        .getSpecBuilder()
        .getApiBuilder()
        .setPort(port)
        .setRoute(route)
        .addAllNames(List.of(names));
    admit(new Mutation.UpdateCluster(request.build(), world.now));
  }

  private static ServiceSpec.Builder publishing(String name, int port) {
    var spec = spec(name);
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(port);
    return spec;
  }

  @Test
  void theApiAndServicesShareNoPortAndNoHost() throws Rejection {
    create(publishing("a", 8080).addRoutes(RouteText.parse("shop.test/cart:80")));
    assertThatThrownBy(() -> setApi(8080, "")).hasMessageContaining("in use by service 'a'");
    assertThatThrownBy(() -> setApi(7443, "shop.test")).hasMessageContaining("by service 'a'");
    update(spec("a"));
    setApi(7443, "skein.test");

    for (var port : List.of(7443, 443)) {
      assertThatThrownBy(() -> create(publishing("b", port))).hasMessageContaining("cluster's API");
    }
    assertThatThrownBy(() -> create(spec("b", "skein.test/login:80")))
        .hasMessageContaining("in use by the cluster's api-route");
  }

  @Test
  void wrongSettingsOfTheApiAreRefused() {
    assertThatThrownBy(() -> setApi(7443, "a_b.test")).hasMessageContaining("underscore");
    assertThatThrownBy(() -> setApi(65_536, "")).hasMessageContaining("invalid api-port");
    assertThatThrownBy(() -> setApi(443, "")).hasMessageContaining("a port of the routes");
    assertThatThrownBy(() -> setApi(0, "skein.test")).hasMessageContaining("give --api-port");
    assertThatThrownBy(() -> setApi(7443, "*.test")).hasMessageContaining("wildcard");
    assertThatThrownBy(() -> setApi(7443, "", "a,b")).hasMessageContaining("invalid host");
    assertThatThrownBy(() -> setApi(7443, "", "A.test")).hasMessageContaining("as a.test");
  }

  @Test
  void theRouteOfTheApiPassesTlsThroughToTheManagers() throws Rejection {
    var session = open("n1");
    setApi(7443, "skein.test", "fd00::9");
    assertThat(table(session).getEndpointsList()).isEmpty();

    var manager = world.nodeOf("n1").toBuilder();
    manager.getManagerStatusBuilder().setAddr("10.0.0.1:2377");
    world.change(ChangeSets.update(manager.build()).toBuilder());

    assertThat(table(session).getRoutesList())
        .containsExactly(
            RouteText.parse("skein.test:7443,tls=passthrough"),
            RouteText.parse("managers.skein.invalid:7443,tls=passthrough"));
    assertThat(table(session).getEndpointsList())
        .extracting(each -> each.getAddr() + ":" + each.getPorts(0).getPublishedPort())
        .containsExactly(DispatchWorld.addressOf("n1") + ":7443");
    assertThat(ApiPortSettings.addresses(world.store.state()))
        .containsExactly("skein.test:443", "[fd00::9]:7443", "10.0.0.1:7443");
    assertThat(
            new RouteListing(ReadScope.all(world.store.state()), Map.of(), List.of(), world.now)
                .pages()
                .getFirst()
                .getRoutesList())
        .extracting(
            each -> each.getUrl() + " " + each.getServiceName() + " " + each.getHealthyReplicas())
        .containsExactly("https://skein.test (managers) 1");
    assertThatThrownBy(() -> setApi(2377, "")).hasMessageContaining("a port for the nodes");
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
    assertThat(AssignmentBuilder.ports(state, requireNonNull(state.task("t1"))))
        .containsExactly(RoutePorts.of(80));
    assertThat(table(open("n1")).getEndpoints(0).getPortsList())
        .containsExactly(DispatchWorld.ingress(30_000).toBuilder().setTargetPort(81).build());
  }

  @Test
  void onlyServingNodesGetRoutesAndAllGetEndpoints() throws Rejection {
    create(spec("a", "shop.test:80"));
    world.task("t1", "a", "n1", TaskState.TASK_STATE_RUNNING);
    var present = open("n1");
    assertThat(table(present).getRoutesCount()).isOne();

    var cluster = requireNonNull(world.store.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getRoutingBuilder().setNodeLabel("edge");
    world.change(ChangeSets.update(cluster.build()).toBuilder());
    assertThat(table(present).getRoutesList()).isEmpty();
    assertThat(table(present).getEndpointsCount()).isOne();

    var node = world.nodeOf("n1").toBuilder();
    node.getSpecBuilder().putLabels("edge", "");
    world.change(ChangeSets.update(node.build()).toBuilder());
    assertThat(table(present).getRoutesCount()).isOne();
  }

  private List<RouteSummary> listed() {
    var scope = ReadScope.all(world.store.state());
    return new RouteListing(scope, Map.of(), List.of(), world.now)
        .pages()
        .getFirst()
        .getRoutesList();
  }

  @Test
  void aRedirectNeedsNeitherAPortNorAReplica() throws Rejection {
    var session = open("n1");
    create(spec("a"));
    var service = update(spec("a", "www.shop.test,redirect=shop.test"));

    assertThat(service.getSpecVersion()).isOne();
    assertThat(service.getSpec().getEndpointSpec().getRoutePortsList()).isEmpty();
    assertThat(table(session).getRoutesCount()).isOne();
    assertThat(table(session).getRouteTargetsList()).isEmpty();
    assertThat(listed())
        .extracting(RouteSummary::getRedirect, RouteSummary::getUnanswered)
        .containsExactly(tuple("shop.test", ""));
  }

  @Test
  void aCircleOfRedirectsIsRefusedInOneServiceAndReportedBetweenTwo() throws Rejection {
    open("n1");
    for (var circle :
        List.of(
            spec("a", "a.test,redirect=https://A.test"),
            spec("a", "a.test/x,redirect=/x/y"),
            spec("a", "*.a.test,redirect=www.a.test"),
            spec("a", "a.test,redirect=b.test", "b.test,redirect=a.test/x"))) {
      assertThatThrownBy(() -> create(circle)).hasMessageContaining("redirects in a circle");
    }
    create(spec("a", "a.test,redirect=/admin/", "a.test/admin:80", "b.test,redirect=c.test"));
    create(spec("c", "c.test,redirect=b.test"));

    assertThat(listed())
        .filteredOn(each -> each.getUnanswered().contains("in a circle"))
        .extracting(RouteSummary::getHost)
        .containsExactly("b.test", "c.test");
  }

  @Test
  void aServiceAndTheClusterHaveALimitOfRoutes() throws Rejection {
    assertThatThrownBy(() -> create(many("large", 501))).hasMessageContainingAll("routes", "500");
    for (var i = 0; i < StateLimits.ROUTES / 500; i++) {
      create(many("s" + i, 500));
    }
    assertThatThrownBy(() -> create(many("more", 1))).hasMessageContaining("may have 10000 routes");
    assertThat(update(many("s0", 500).putLabels("a", "b")).getSpec().getRoutesCount())
        .isEqualTo(500);
  }

  private static ServiceSpec.Builder many(String name, int routes) {
    return spec(
        name,
        IntStream.range(0, routes)
            .mapToObj(i -> name + "-" + i + ".test:80")
            .toArray(String[]::new));
  }

  @Test
  void aLabelFromBeforeTheUpgradeMakesNoRouteUntilItIsSetAgain() throws Rejection {
    var labelled = spec("a").putLabels("skein.route", "a.test:80").putLabels("skein.route.x", "?");
    create(spec("a"));
    var stored = requireNonNull(world.store.state().service("a")).toBuilder();
    stored.getSpecBuilder().putAllLabels(labelled.putLabels("skein.router", "?").getLabelsMap());
    world.change(ChangeSets.update(stored.build()).toBuilder());
    assertThat(update(labelled.putLabels("other", "?")).getSpec().getRoutesList()).isEmpty();
    assertThatThrownBy(() -> update(labelled.clone().putLabels("skein.route.x", "??")))
        .hasMessageStartingWith("label skein.route.x: invalid host");
    update(spec("a"));
    var corrected = labelled.removeLabels("skein.route.x").removeLabels("skein.router");
    assertThat(update(corrected).getSpec().getRoutesCount()).isOne();
  }

  @Test
  void aRouteAloneSufficesForAutoscalingAndHealthChecks() throws Rejection {
    var spec = spec("a", "a.test:80");
    spec.getAutoscaleBuilder().setMin(0).setMax(3).setTargetRps(10);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().getHealthcheckBuilder().addTest("TCP");
    create(spec);
    assertThat(table(open("n1")).hasHoldTime()).isTrue();
    assertThatThrownBy(() -> update(spec.clearRoutes())).hasMessageContaining("add a route");
  }

  @Test
  void aGuardedRouteToTheNetworkHostGetsAWarning() throws Rejection {
    var spec = spec("a", "a.test:80,allow=10.0.0.0/8");
    spec.getTaskTemplateBuilder().setRuntime("process");
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    assertThat(
            admission
                .admit(world.store.state(), new Mutation.CreateService(request, "a", world.now))
                .warnings())
        .anyMatch(each -> each.contains("bypass the allow-list of a.test"));
  }

  @Test
  void routesDoNotMoveToALabelThatNoNodeHas() throws Rejection {
    create(spec("a", "a.test:80"));
    var node = world.nodeOf("n1").toBuilder();
    node.getSpecBuilder().putLabels("edge", "true");
    world.change(ChangeSets.update(node.build()).toBuilder());

    assertThatThrownBy(() -> chooseNodes("egde=true"))
        .hasMessageContainingAll("no node has the label egde=true", "--label-add");
    chooseNodes("edge=true");
    chooseNodes("");
  }

  private void chooseNodes(String label) throws Rejection {
    var request = UpdateClusterRequest.newBuilder();
    request.getSpecBuilder().getRoutingBuilder().setNodeLabel(label);
    admit(new Mutation.UpdateCluster(request.build(), world.now));
  }
}
