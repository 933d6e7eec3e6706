package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.BlockedServices;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Problem;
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
import java.util.Map;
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
    assertThat(sentPolicy())
        .isEqualTo(
            TaskFirewallPolicy.newBuilder()
                .setAllowPorts(true)
                .setHostFirewall(HostFirewallPolicy.getDefaultInstance())
                .setExceptionsRecorded(true)
                .build());
    assertThat(service().getSpecVersion()).isEqualTo(1);
    assertThatThrownBy(() -> update(web().addTaskFirewallAllow("all"), false))
        .hasMessageContaining("use metadata, ports, bridge or host-firewall:PORT");
  }

  @Test
  void portsObeyTheHostFirewallOnlyOnceTheirExceptionsAreRecorded() throws Rejection {
    setPending(true);
    var spec = web().addTaskFirewallAllow("host-firewall:8080/tcp");
    var port = PortConfig.newBuilder().setPublishedPort(8080).setTargetPort(80);
    spec.getEndpointSpecBuilder().addPorts(port);
    var published = service().toBuilder().setSpec(spec);
    published.getEndpointBuilder().addPorts(port);
    world.change(ChangeSets.update(published.build()).toBuilder());
    world.heartbeat(session);
    world.pass(DispatchWorld.PERIOD, session);
    assertThat(sentPolicy().hasHostFirewall()).isFalse();
    assertThat(sentMesh().hasHostFirewall()).isFalse();

    setPending(false);
    world.heartbeat(session);
    world.pass(DispatchWorld.PERIOD, session);
    assertThat(sentPolicy().getHostFirewall().getExceptionsList())
        .containsExactly("host-firewall:8080/tcp")
        .isEqualTo(sentMesh().getHostFirewall().getExceptionsList());
  }

  private MeshService sentMesh() {
    return requireNonNull(world.sent.get(session)).stream()
        .flatMap(message -> message.getMesh().getServicesList().stream())
        .toList()
        .getLast();
  }

  @Test
  void aChainWhoseNameIsUnsafeInAShellIsDropped() {
    var told = HostFirewall.newBuilder();
    told.addChainsBuilder().setPlace("inet filter input; reboot");
    var safe = told.addChainsBuilder().setPlace("inet filter input").build();
    assertThat(HostFirewallSanitizer.sanitize(told.build()).getChainsList()).containsExactly(safe);
  }

  @Test
  void aClientThatOmitsTheSettingKeepsIt() throws Rejection {
    assertThat(sentSettingAfter(setting(false))).isEqualTo(TaskFirewallMode.OFF);
    assertThat(sentSettingAfter(ClusterSpec.newBuilder().setName("other")))
        .isEqualTo(TaskFirewallMode.OFF);
    assertThat(sentSettingAfter(setting(true))).isEqualTo(TaskFirewallMode.ON);
  }

  @Test
  void theDefaultIsShownAsOnAndReachesNoNodeOfThePreviousRelease() throws Rejection {
    var shown = ObjectView.cluster(cluster()).getSpec();
    assertThat(shown.getTaskFirewall().getEnabled()).isTrue();
    assertThat(sentSettingAfter(shown.toBuilder())).isEqualTo(TaskFirewallMode.ON_BY_DEFAULT);
    assertThat(sentManagers().getTaskFirewall()).isFalse();
  }

  @Test
  void theDefaultWaitsForTheRecordedExceptionsAndComesWithThem() throws Rejection {
    setPending(true);
    assertThat(sentSettingAfter(ObjectView.cluster(cluster()).getSpec().toBuilder()))
        .isEqualTo(TaskFirewallMode.PENDING);
    update(web("shop.test:80").addTaskFirewallAllow("metadata"), false);
    assertThat(sentPolicy().getExceptionsRecorded()).isFalse();

    setPending(false);
    assertThat(TaskFirewallMode.of(sentManagers())).isEqualTo(TaskFirewallMode.ON_BY_DEFAULT);
    assertThat(sentPolicy().getExceptionsRecorded()).isTrue();
    assertThat(sentPolicy().getAllowMetadata()).isTrue();
  }

  @Test
  void anEnabledFirewallStaysOnDuringAnUpgrade() throws Rejection {
    setPending(true);
    assertThat(sentSettingAfter(setting(true))).isEqualTo(TaskFirewallMode.ON);
    assertThat(TaskFirewallMode.ON.enforced(sentPolicy()).getAllowMetadata()).isFalse();
    setPending(false);
    assertThat(TaskFirewallMode.of(sentManagers())).isEqualTo(TaskFirewallMode.ON);
  }

  @Test
  void aNodeTakesNoListForTheDefaultAndOneOfThePreviousReleaseForPending() {
    assertThat(TaskFirewallMode.of(ManagerList.getDefaultInstance()))
        .isEqualTo(TaskFirewallMode.ON_BY_DEFAULT);
    assertThat(TaskFirewallMode.of(ManagerList.newBuilder().addAddrs("m:1").build()))
        .isEqualTo(TaskFirewallMode.PENDING);
    assertThat(TaskFirewallMode.values())
        .allMatch(mode -> TaskFirewallMode.of(mode.toList()) == mode);
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1, 5432/tcp",
    "::1, 5432/tcp",
    "203.0.113.5, 5432/tcp",
    "0.0.0.0, ''",
    "::, ''"
  })
  void aSpecificAddressConfinesAPublishedPortsTarget(String address, String expected) {
    var spec = web();
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(5432).setHostAddr(address);
    assertThat(String.join(" ", policy(spec).getConfinedTargetsList())).isEqualTo(expected);
    assertThat(protectedTargets(spec)).isEmpty();
    setPending(true);
    assertThat(policy(spec).getConfinedTargetsList()).isEmpty();
  }

  @Test
  void theAdviceForAPortWithAnAddressNamesTheExceptionOnlyWhereItHelps() throws Rejection {
    var port = PortConfig.newBuilder().setTargetPort(80).setHostAddr("127.0.0.1");
    var spec = web("shop.test:80");
    spec.getEndpointSpecBuilder().addPorts(port);
    world.change(ChangeSets.update(service().toBuilder().setSpec(spec).build()).toBuilder());
    var task = requireNonNull(world.store.state().task("t")).toBuilder();
    task.getStatusBuilder().addPorts(port.setPublishedPort(20_001));
    world.change(ChangeSets.update(task.build()).toBuilder());
    join("n2");
    world.task("far", "web", "n2", TaskState.TASK_STATE_RUNNING);
    var tcp = BlockedConnection.newBuilder().setTaskId("t").setProtocol(Protocol.PROTOCOL_TCP);
    var internal = tcp.clone().setNodeId("n1").setPort(20_001);

    assertThat(problems(internal).getFirst().getText()).doesNotContain("--task-firewall-allow");
    for (var blocked :
        List.of(
            internal.setTaskId("far"),
            tcp.clone().setTargetTaskId("t").setPort(80),
            tcp.clone().setTargetTaskId("c".repeat(64)).setPort(80))) {
      assertThat(problems(blocked).getFirst().getText())
          .contains("80/tcp", "--task-firewall-allow-add ports web");
    }
  }

  @Test
  void blockedMetadataIsAProblemUntilTheExceptionExistsOrTheFirewallIsOff() throws Rejection {
    var blocked = BlockedConnection.newBuilder().setTaskId("t").setMetadata(true);
    var problem = problems(blocked).getFirst();
    assertThat(problem.getId()).isEqualTo("task-blocked/web");
    assertThat(problem.getText())
        .contains("cloud metadata", "do nothing", "update --task-firewall-allow-add metadata web");
    assertThat(Problems.impairsService(problem)).isFalse();

    update(web("shop.test:80").addTaskFirewallAllow("metadata"), false);
    assertThat(problems(blocked)).isEmpty();
    update(web("shop.test:80").addTaskFirewallAllow("ports"), false);
    assertThat(problems(blocked)).hasSize(1);
    sentSettingAfter(setting(false));
    assertThat(problems(blocked)).isEmpty();
  }

  @Test
  void aRefusedPortIsAProblemOnlyIfTheFirewallClosesIt() throws Rejection {
    var task = requireNonNull(world.store.state().task("t")).toBuilder();
    task.getStatusBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(20_001);
    world.change(ChangeSets.update(task.build()).toBuilder());
    var tcp = BlockedConnection.newBuilder().setTaskId("t").setProtocol(Protocol.PROTOCOL_TCP);
    var internal = tcp.clone().setNodeId("n1").setPort(20_001);
    var onBridge = tcp.clone().setTargetTaskId("t").setPort(80);

    assertThat(problems(internal.clone().setPort(20_002))).isEmpty();
    assertThat(problems(onBridge)).isEmpty();
    assertThat(problems(internal).getFirst().getText())
        .contains("internal port for 80/tcp", "--task-firewall-allow-add ports web");
    update(web("shop.test:80").addTaskFirewallAllow("ports"), false);
    assertThat(problems(internal)).isEmpty();

    update(web("shop.test:80,allow=10.0.0.0/8").addTaskFirewallAllow("ports"), false);
    for (var blocked : List.of(internal, onBridge)) {
      assertThat(problems(blocked).getFirst().getText())
          .contains("protected port 80/tcp of service web", "overlay network")
          .doesNotContain("--task-firewall-allow");
    }

    update(web("shop.test:80,allow=10.0.0.0/8").addTaskFirewallAllow("bridge"), false);
    assertThat(sentPolicy().getOpenOnBridge()).isTrue();
    assertThat(problems(onBridge)).isEmpty();
    assertThat(problems(internal)).hasSize(1);
  }

  private List<Problem> problems(BlockedConnection.Builder blocked) {
    var stats = NodeStats.newBuilder();
    stats.getOutlookBuilder().addBlockedConnections(blocked);
    var taken =
        new UsageSanitizer(new ReportSanitizer()).stats(stats.build(), _ -> true, _ -> true);
    return BlockedServices.of(
        new Observation(world.store.state(), Map.of("n1", taken), List.of(), world.now));
  }

  private Cluster cluster() {
    return world.store.state().clusterOrEmpty();
  }

  private void setPending(boolean isPending) {
    world.change(
        ChangeSets.update(cluster().toBuilder().setExceptionsPending(isPending).build())
            .toBuilder());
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

  private List<String> protectedTargets(ServiceSpec.Builder spec) {
    return policy(spec).getProtectedTargetsList();
  }

  private TaskFirewallPolicy policy(ServiceSpec.Builder spec) {
    var service = Service.newBuilder().setSpecVersion(1).setSpec(spec).build();
    return requireNonNull(FirewallPolicies.of(cluster(), service, 1));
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

  private TaskFirewallMode sentSettingAfter(ClusterSpec.Builder spec) throws Rejection {
    var request = UpdateClusterRequest.newBuilder().setSpec(spec).build();
    admit(new Mutation.UpdateCluster(request, world.now));
    return TaskFirewallMode.of(sentManagers());
  }

  private ManagerList sentManagers() {
    return requireNonNull(world.sent.get(session)).stream()
        .filter(DispatcherMessage::hasManagers)
        .toList()
        .getLast()
        .getManagers();
  }
}
