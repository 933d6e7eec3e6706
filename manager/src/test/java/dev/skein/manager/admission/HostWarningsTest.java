package dev.skein.manager.admission;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import java.security.SecureRandom;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Services beside the other programs of the nodes, with the real planners.
class HostWarningsTest {
  private static final String BUSY = "busy_ports {protocol: 'tcp' port: 80 address: '0.0.0.0'}";
  private static final String RESERVED = "reserved_ports {protocol: 'tcp' port: 80}";
  private static final String AUTOMATIC =
      "reserved_ports {protocol: 'tcp' port: 80 id: '0123456789abcdef'}";
  private static final String PORT =
      "endpoint_spec {ports {target_port: 80 published_port: 80 %s}}";
  private static final String ON_BRIDGE =
      "task_template {runtime: 'container' container_spec {image: 'a'} networks {target:"
          + " 'bridge'}}";
  private static final String IN_HOST_MODE = PORT.formatted("publish_mode: PUBLISH_MODE_HOST");

  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final World world = new World().cluster(5).nodes("n1", "n2");

  private void host(String name, String text) throws Exception {
    var host = TextFormat.parse(text, NodeHost.class);
    world.node(
        name,
        node -> {
          node.getDescriptionBuilder().setHost(host).setFeatureLevel(FeatureLevels.PROGRAM);
          return node;
        });
  }

  private List<String> admit(Mutation mutation) throws Exception {
    var admitted = admission.admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    world.work();
    return admitted.warnings().stream().filter(text -> text.contains(" on node")).toList();
  }

  private List<String> create(String name, String text) throws Exception {
    var spec = World.replicated(name, 1);
    if (text.startsWith("mode")) {
      spec.clearMode();
    }
    TextFormat.merge(text, spec);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addCommand("true");
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return admit(new Mutation.CreateService(request, name, world.now()));
  }

  private List<String> update(String text) throws Exception {
    ServiceSpec.Builder spec = world.service("web").getSpec().toBuilder();
    TextFormat.merge(text, spec);
    var request = UpdateServiceRequest.newBuilder().setRef("web").setSpec(spec).build();
    return admit(new Mutation.UpdateService(request, world.now()));
  }

  @Test
  void aBusyPortIsNamedAtEachDeploymentAndAReservedOneOnce() throws Exception {
    host("n1", BUSY);
    host("n2", BUSY + RESERVED);

    assertThat(create("web", PORT.formatted("")))
        .satisfiesExactly(
            busy ->
                assertThat(busy)
                    .contains("80/tcp on node n1", "stays reserved", "--release-port 80/tcp n1"),
            reserved ->
                assertThat(reserved).contains("another program on node n2, so only the other"));
    assertThat(update("labels {key: 'a' value: 'b'}")).isEmpty();
    assertThat(update("task_template {force_update: 1}")).singleElement().asString().contains("n1");
  }

  private List<String> repairs() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> problem.getId().startsWith("port-reserved/"))
        .map(Problem::getRepair)
        .toList();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "endpoint_spec {ports {target_port: 80 published_port: 80}}",
        "routes {host: 'a.test' target_port: 80}",
        "mode {global {}} endpoint_spec {ports {target_port: 80 published_port: 80 publish_mode:"
            + " PUBLISH_MODE_HOST}}"
      })
  void anAutomaticReservationIsAProblemWhileItKeepsAPortClosed(String spec) throws Exception {
    host("n1", AUTOMATIC);
    assertThat(repairs()).isEmpty();

    assertThat(create("web", spec)).singleElement().asString().contains("--release-port 80/tcp n1");
    assertThat(repairs()).singleElement().asString().contains("--release-port 80/tcp n1");

    host("n1", RESERVED + AUTOMATIC);
    assertThat(repairs()).isEmpty();
  }

  @Test
  void aHostModePortIsAProblemOnlyWhileAReplicaHasNoNode() throws Exception {
    host("n1", AUTOMATIC);
    create("web", IN_HOST_MODE);
    assertThat(repairs()).isEmpty();

    update("mode {replicated {replicas: 2}}");
    assertThat(repairs()).hasSize(1);
  }

  @Test
  void anotherProtocolOrAddressIsNoConflict() throws Exception {
    host("n1", "busy_ports {protocol: 'tcp' port: 80 address: '127.0.0.53'}");

    assertThat(create("a", PORT.formatted("protocol: PROTOCOL_UDP"))).isEmpty();
    assertThat(create("b", ON_BRIDGE + PORT.formatted("host_addr: '127.0.0.1'"))).isEmpty();
  }

  @Test
  void routesNeedTheirPortsToo() throws Exception {
    host("n1", BUSY);

    assertThat(create("web", "routes {host: 'a.test' target_port: 80}"))
        .singleElement()
        .asString()
        .contains("port 80/tcp, which routes need, on node n1");
  }

  @Test
  void aHostModePortAvoidsAndLeavesANodeThatReservesIt() throws Exception {
    host("n1", RESERVED);
    assertThat(create("web", IN_HOST_MODE)).singleElement().asString().contains("no task will run");
    assertThat(world.running("web")).map(Task::getNodeId).containsExactly("n2");

    host("n1", "");
    host("n2", RESERVED);
    world.work();

    assertThat(world.running("web")).map(Task::getNodeId).containsExactly("n1");
  }

  @Test
  void aChosenPortIsNeitherReservedNorBusyOnAnyNode() throws Exception {
    host("n1", "reserved_ports {protocol: 'tcp' port: 30000}");
    host("n2", "busy_ports {protocol: 'tcp' port: 30001}");

    create("web", "endpoint_spec {ports {target_port: 80}}");

    assertThat(world.service("web").getEndpoint().getPorts(0).getPublishedPort()).isEqualTo(30_002);
  }

  @Test
  void aBindOfDockersSocketIsToldWhereItGetsDockers() throws Exception {
    var bind =
        "task_template {runtime: 'container' container_spec {image: 'a' mounts {source:"
            + " '/var/run/docker.sock' target: '/s'}}}";
    assertThat(create("a", bind)).isEmpty();

    host("n2", "other_docker_socket: true");

    assertThat(create("b", bind))
        .singleElement()
        .asString()
        .contains("gets Docker's socket on node n2", "docker-socket: always");
  }
}
