package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.FirewallPolicies;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.proto.v1.TaskFirewallSettings;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The task firewall's settings, from their admission to the nodes.
class FirewallDispatchTest {
  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final DispatchWorld world = new DispatchWorld();
  private final long session;

  FirewallDispatchTest() throws Rejection {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()).toBuilder());
    session = join("n1");
    var request = CreateServiceRequest.newBuilder().setSpec(web("shop.test:80")).build();
    admit(new Mutation.CreateService(request, "web", world.now));
    world.task("t", "web", "n1", TaskState.TASK_STATE_RUNNING);
  }

  @ParameterizedTest
  @CsvSource({
    "basic-auth=users, 80/tcp",
    "forward-auth=auth.test, 80/tcp",
    "allow=10.0.0.0/8, 80/tcp",
    "'maintenance,maintenance-allow=10.0.0.0/8', ''",
    "max-rate=5, ''"
  })
  void onlyAccessControlProtectsARoutesPort(String options, String expected) {
    var spec = web("shop.test:80", "shop.test/admin:80," + options, "stats.test:90");
    assertThat(String.join(" ", protectedTargets(spec))).isEqualTo(expected);
  }

  @Test
  void anAllowListProtectsAPublishedPortsTarget() {
    var spec = web();
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(53);
    var udp = spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(53);
    udp.setProtocol(Protocol.PROTOCOL_UDP).getOptionsBuilder().addAllow("10.0.0.0/8");
    assertThat(protectedTargets(spec)).containsExactly("53/udp");
  }

  @Test
  void aRunningTaskFollowsItsRoutesAndStaysClosedWithoutThem() throws Rejection {
    update(web("shop.test:80,allow=10.0.0.0/8"), false);
    assertThat(sentPolicy().getProtectedTargetsList()).containsExactly("80/tcp");
    update(web("shop.test:80"), false);
    assertThat(sentPolicy().getProtectedTargetsList()).isEmpty();
    update(web(), false);
    assertThat(sentPolicy().getProtectedTargetsList()).containsExactly("80/tcp");
    assertThat(service().getSpecVersion()).isEqualTo(1);
  }

  @Test
  void anOlderTaskIsProtectedAtTheRoutesFormerPort() throws Rejection {
    update(web("shop.test:81"), false);
    assertThat(sentPolicy().getProtectedTargetsList()).isEmpty();
    update(web("shop.test:81,allow=10.0.0.0/8"), false);
    assertThat(sentPolicy().getProtectedTargetsList()).contains("80/tcp");
  }

  @Test
  void aNewerPolicyReplacesOneThatIsNotSentYet() {
    var node = new NodeSession(1, "n1", "s");
    var policy = TaskFirewallPolicy.newBuilder().addProtectedTargets("80/tcp").build();
    node.update(AssignedTask.newBuilder().setSpec(TaskSpec.getDefaultInstance()).build());
    node.update(AssignedTask.newBuilder().setFirewall(policy).build());
    assertThat(node.increment().getUpdated(0).getFirewall()).isEqualTo(policy);
  }

  @Test
  void anExceptionReplacesNoTaskAndSurvivesDockersUpdates() throws Rejection {
    update(web("shop.test:80").addTaskFirewallAllow("ports"), false);
    update(web().putLabels("by", "docker"), true);
    assertThat(sentPolicy()).isEqualTo(TaskFirewallPolicy.newBuilder().setAllowPorts(true).build());
    assertThat(service().getSpecVersion()).isEqualTo(1);
    assertThatThrownBy(() -> update(web().addTaskFirewallAllow("all"), false))
        .hasMessageContaining("use metadata, ports or host-firewall:PORT");
  }

  @Test
  void aClientThatOmitsTheSettingKeepsIt() throws Rejection {
    assertThat(sentSettingAfter(setting(true))).isTrue();
    assertThat(sentSettingAfter(ClusterSpec.newBuilder().setName("other"))).isTrue();
    assertThat(sentSettingAfter(setting(false))).isFalse();
  }

  private long join(String node) {
    world.node(node, NodeState.NODE_STATE_READY);
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    var description = hello.getDescriptionBuilder().setHostname(node);
    description.setFeatureLevel(FeatureLevels.PROGRAM).getPlatformBuilder().setOs("linux");
    var opened = world.open(node, hello);
    world.pass(DispatchWorld.PERIOD, opened);
    return opened;
  }

  private static ServiceSpec.Builder web(String... routes) {
    var spec = Specs.named("web").toBuilder();
    List.of(routes).forEach(text -> spec.addRoutes(RouteText.parse(text)));
    return spec;
  }

  private static List<String> protectedTargets(ServiceSpec.Builder spec) {
    var service = Service.newBuilder().setSpecVersion(1).setSpec(spec).build();
    return requireNonNull(FirewallPolicies.of(service, 1)).getProtectedTargetsList();
  }

  private static ClusterSpec.Builder setting(boolean isOn) {
    return ClusterSpec.newBuilder()
        .setTaskFirewall(TaskFirewallSettings.newBuilder().setEnabled(isOn));
  }

  private void admit(Mutation mutation) throws Rejection {
    world.change(admission.admit(world.store.state(), mutation).changes().getFirst().toBuilder());
  }

  private void update(ServiceSpec.Builder spec, boolean byDocker) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef("web").setSpec(spec);
    admit(new Mutation.UpdateService(request.setKeepBeyondDocker(byDocker).build(), world.now));
  }

  private Service service() {
    return requireNonNull(world.store.state().service("web"));
  }

  private TaskFirewallPolicy sentPolicy() {
    return requireNonNull(world.sent.get(session)).stream()
        .flatMap(message -> message.getAssignments().getUpdatedList().stream())
        .toList()
        .getLast()
        .getFirewall();
  }

  private boolean sentSettingAfter(ClusterSpec.Builder spec) throws Rejection {
    var request = UpdateClusterRequest.newBuilder().setSpec(spec).build();
    admit(new Mutation.UpdateCluster(request, world.now));
    return requireNonNull(world.sent.get(session)).stream()
        .filter(DispatcherMessage::hasManagers)
        .toList()
        .getLast()
        .getManagers()
        .getTaskFirewall();
  }
}
