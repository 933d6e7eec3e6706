package dev.skein.manager.admission;

import static dev.skein.manager.plan.World.replicated;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.EndpointMode;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VirtualIp;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Networks from their admission to the addresses of tasks, with the real planners.
class NetworkTest {
  private final Admission admission = new Admission(List::of, new SecureRandom());
  private final World world = new World();
  private int ids;

  NetworkTest() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder()
                .setId("c")
                .setFeatureLevel(FeatureLevels.PROGRAM)
                .addDefaultAddrPool("10.8.0.0/21")
                .build()));
    world.node("n1", node -> able(node, Networks.OVERLAY_CAPABILITY));
  }

  private static Node.Builder able(Node.Builder node, String capability) {
    node.getDescriptionBuilder()
        .setFeatureLevel(FeatureLevels.PROGRAM)
        .addCapabilitiesBuilder()
        .setName(capability)
        .setAvailable(true);
    return node;
  }

  private static NetworkSpec.Builder spec(String name, String... subnets) {
    var spec = NetworkSpec.newBuilder().setName(name);
    Stream.of(subnets).forEach(each -> spec.getIpamBuilder().addConfigBuilder().setSubnet(each));
    return spec;
  }

  private Change admit(NetworkSpec.Builder spec) throws Rejection {
    var request = CreateObjectRequest.newBuilder();
    request.getObjectBuilder().getNetworkBuilder().setSpec(spec);
    return admit(new Mutation.CreateObject(request.build(), "id" + ids++));
  }

  private Change admit(Mutation mutation) throws Rejection {
    return admission.admit(world.state(), mutation).changes().getFirst();
  }

  private Network network(NetworkSpec.Builder spec) throws Rejection {
    world.change(admit(spec));
    return ObjectLookup.network(world.state(), spec.getName());
  }

  private void remove(String name) throws Rejection {
    var request =
        RemoveObjectRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_NETWORK).setRef(name);
    world.change(admit(new Mutation.RemoveObject(request.build())));
  }

  private void service(ServiceSpec.Builder spec, String... networks) throws Rejection {
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addCommand("true");
    Stream.of(networks)
        .forEach(each -> spec.getTaskTemplateBuilder().addNetworksBuilder().setTarget(each));
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    world.change(admit(new Mutation.CreateService(request, spec.getName(), world.now())));
    world.work();
  }

  private List<String> addresses(String service) {
    return world.running(service).stream()
        .flatMap(task -> task.getAttachmentsList().stream())
        .flatMap(each -> each.getAddressesList().stream())
        .toList();
  }

  private List<String> virtualIps(String service) {
    return world.service(service).getEndpoint().getVirtualIpsList().stream()
        .map(VirtualIp::getAddr)
        .toList();
  }

  private String explained(String service) {
    return ServiceExplanation.of(world.state(), world.service(service), world.now()).toString();
  }

  @Test
  void thePoolGivesSubnetsThatNoNetworkOrNodeUsesUntilItIsEmpty() throws Rejection {
    world.node("n1", node -> node.setStatus(node.getStatus().toBuilder().setAddr("10.8.2.9")));
    network(spec("named", "10.8.4.0/22"));

    assertThat(network(spec("a")).getSubnets(0).getSubnet()).isEqualTo("10.8.1.0/24");
    assertThat(network(spec("b")).getSubnets(0).getGateway()).isEqualTo("10.8.3.1");
    assertThatThrownBy(() -> network(spec("c"))).hasMessageContaining("no free /24 subnet");
    remove("a");
    world.settle();
    assertThat(network(spec("c")).getSubnets(0).getSubnet()).isEqualTo("10.8.1.0/24");
  }

  @Test
  void aSubnetThatContainsANodeGetsAWarning() throws Rejection {
    world.node("n1", node -> node.setStatus(node.getStatus().toBuilder().setAddr("10.8.2.9")));
    world.node(
        "n2",
        node -> node.setDescription(node.getDescription().toBuilder().setDataPathAddr("fd00::7")));

    var covering = spec("a", "10.8.0.0/16", "10.9.0.0/24", "fd00::/64").build();
    assertThat(
            new NetworkAdmission()
                .create(world.state(), Network.newBuilder().setSpec(covering).build(), "id")
                .warnings())
        .satisfiesExactly(
            first -> assertThat(first).contains("10.8.0.0/16 contains the address of node", "n1"),
            second -> assertThat(second).contains("fd00::/64 contains the address of node", "n2"));
    assertThat(
            new NetworkAdmission()
                .create(
                    world.state(), Network.newBuilder().setSpec(spec("b").build()).build(), "id")
                .warnings())
        .isEmpty();
  }

  @Test
  void theStateRefusesASubnetOrAnAddressThatWasGivenTwice() throws Rejection {
    var simultaneous = admit(spec("b"));
    network(spec("a"));
    assertThatThrownBy(() -> world.change(simultaneous))
        .hasMessageContaining("10.8.1.0/24 is taken");

    service(replicated("web", 1), "a");
    var twin = world.slot("web", 1).toBuilder().setId("twin").build();
    assertThatThrownBy(() -> world.change(ChangeSets.create(twin)))
        .hasMessageContaining("10.8.1.3/24 is taken");
  }

  @ParameterizedTest
  @CsvSource({
    "10.1.0.0, '', '', invalid CIDR",
    "10.1.0.0/31, '', '', no room",
    "127.0.0.0/24, '', '', reserved",
    "10.1.0.0/24, 10.2.0.1, '', gateway 10.2.0.1",
    "10.1.0.0/24, 10.1.0.255, '', gateway 10.1.0.255",
    "10.1.0.0/24, '', 10.1.0.0/16, not within"
  })
  void anInvalidSubnetIsRefused(String subnet, String gateway, String range, String reason) {
    var spec = spec("a", subnet);
    spec.getIpamBuilder().getConfigBuilder(0).setGateway(gateway).setIpRange(range);
    assertThatThrownBy(() -> network(spec))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining(reason);
  }

  @Test
  void addressesComeFromTheRangeAndSkipReservedOnes() throws Rejection {
    var spec = spec("a", "fd00:1::/64", "10.1.0.0/16");
    spec.getIpamBuilder()
        .getConfigBuilder(1)
        .setIpRange("10.1.5.0/24")
        .setGateway("10.1.5.1")
        .putAuxiliaryAddresses("printer", "10.1.5.2");
    network(spec);
    service(replicated("web", 1), "a");

    assertThat(virtualIps("web")).containsExactly("10.1.5.0/16", "fd00:1::2/64");
    assertThat(addresses("web")).containsExactly("10.1.5.3/16", "fd00:1::3/64");
  }

  @Test
  void tasksWaitInAFullNetworkAndGetAddressesOnlyAfterOthersHaveEnded() throws Rejection {
    network(spec("small", "10.1.0.0/29"));
    service(replicated("db", 2), "small");
    service(replicated("web", 3), "small");
    var reason = "network small has no free address in 10.1.0.0/29";
    var view = new ObjectView(world.state(), List::of);
    assertThat(view.task(world.slot("web", 3)).getStatus().getErr()).startsWith(reason);
    assertThat(explained("web")).contains("web.3 waits for an address: " + reason);

    world.changeLeader().scale("db", 0).settle();
    assertThat(world.slot("web", 2).getAttachmentsList()).isEmpty();
    world.work();
    assertThat(addresses("web")).hasSize(3).doesNotHaveDuplicates();
  }

  @Test
  void aVirtualIpSurvivesUpdatesAndGoesWithDnsrr() throws Rejection {
    network(spec("a"));
    service(replicated("web", 1), "a");
    world
        .update(
            "web",
            spec ->
                spec.setEndpointSpec(
                    EndpointSpec.newBuilder().addPorts(PortConfig.newBuilder().setTargetPort(80))))
        .work();
    assertThat(virtualIps("web")).containsExactly("10.8.1.2/24");

    world
        .update(
            "web",
            spec ->
                spec.setEndpointSpec(
                    EndpointSpec.newBuilder().setMode(EndpointMode.ENDPOINT_MODE_DNSRR)))
        .work();
    assertThat(virtualIps("web")).isEmpty();
  }

  @Test
  void aNetworkIsRemovedWhileItsTasksStopAndItsNameIsFreeAtOnce() throws Rejection {
    var first = network(spec("a"));
    service(replicated("web", 2), "a");
    assertThatThrownBy(() -> remove("a")).hasMessage("network a is in use by service web");

    world.removeService("web");
    remove("a");
    world.settle();
    var second = network(spec("a"));
    assertThat(second.getSubnetsList()).isNotEqualTo(first.getSubnetsList());
    world.work();
    assertThat(world.state().objects(Kinds.NETWORK).keys()).containsExactly(second.getId());
    assertThat(world.state().claims().values()).containsOnly(second.getId());
  }

  @Test
  void anEncryptedNetworkIsRefusedOrAvoidedWhereANodeCannotEncrypt() throws Rejection {
    var spec = spec("safe").putOptions(Networks.ENCRYPTED_OPTION, "");
    assertThatThrownBy(() -> network(spec)).hasMessageContaining("cannot be encrypted on node n1");
    world.node("n1", node -> able(node, Networks.ENCRYPTION_CAPABILITY));
    network(spec);
    network(spec("plain"));
    world
        .node("n2", node -> able(node, Networks.OVERLAY_CAPABILITY))
        .node("n3", node -> able(node, "other"));

    service(replicated("db", 3), "safe");
    service(replicated("web", 3), "plain");
    service(replicated("agent", 3), "host");
    assertThat(world.running("db")).extracting(Task::getNodeId).containsOnly("n1");
    assertThat(world.running("web")).extracting(Task::getNodeId).containsOnly("n1", "n2");
    assertThat(world.running("agent")).extracting(Task::getNodeId).containsOnly("n1", "n2", "n3");
  }

  @ParameterizedTest
  @CsvSource({
    "a, a, already attached",
    "a, twin, overlap",
    "a, host, cannot be combined",
    "a, ingress, publish a port",
    "a, b2, network b2 not found"
  })
  void networksThatDoNotGoTogetherAreRefused(String one, String other, String reason)
      throws Rejection {
    network(spec("a", "10.1.0.0/24"));
    network(spec("twin", "10.1.0.0/24"));
    assertThatThrownBy(() -> service(replicated("web", 1), one, other))
        .hasMessageContaining(reason);
  }

  @Test
  void anSctpPortNeedsANamespaceAndANodeWithSctp() throws Rejection {
    var spec = replicated("signal", 2);
    var port =
        spec.getEndpointSpecBuilder()
            .addPortsBuilder()
            .setTargetPort(80)
            .setProtocol(Protocol.PROTOCOL_SCTP);
    assertThatThrownBy(() -> service(spec.clone(), "host"))
        .hasMessageContaining("can't carry port 80/sctp");
    var unknown = spec.clone();
    unknown.getTaskTemplateBuilder().setRuntime("wasm");
    assertThatThrownBy(() -> service(unknown))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining("unknown runtime 'wasm': use process or container");
    port.getOptionsBuilder().setMaxRate(1);
    assertThatThrownBy(() -> service(spec.clone(), "bridge"))
        .hasMessageContaining("need tcp or udp");
    port.clearOptions();
    service(spec, "bridge");
    assertThat(world.state().tasksOfService("signal"))
        .anyMatch(task -> task.getStatus().getErr().contains("SCTP not available"));
    world.node("n2", node -> able(able(node, Networks.OVERLAY_CAPABILITY), Ports.SCTP_CAPABILITY));
    world.work();
    assertThat(world.running("signal")).extracting(Task::getNodeId).containsExactly("n2", "n2");
  }

  @Test
  void aPrivilegedTaskWaitsForANodeThatAllowsIt() throws Rejection {
    world.node("n2", node -> able(node, "container"));
    var spec = replicated("agent", 1);
    spec.getTaskTemplateBuilder()
        .setRuntime("container")
        .getContainerSpecBuilder()
        .setImage("agent")
        .setHostPid(true);
    service(spec);
    assertThat(world.state().tasksOfService("agent"))
        .anyMatch(task -> task.getStatus().getErr().contains("allow-privileged is off on 1 node"));
    world.node("n3", node -> able(able(node, "container"), "container: privileged"));
    world.work();
    assertThat(world.running("agent")).extracting(Task::getNodeId).containsExactly("n3");
  }

  @Test
  void aServicesAliasesAreNamesInAllItsNetworks() throws Rejection {
    var networks = List.of(network(spec("front")), network(spec("back")));
    service(replicated("db", 0).addAliases("postgres"), "front", "back");
    for (var network : networks) {
      assertThat(
              NetworkMembers.detail(world.state(), network.getId(), _ -> true)
                  .getServices(0)
                  .getNamesList())
          .containsExactly("db", "postgres");
    }
  }

  @Test
  void aPortWithAddressesNeedsANamespaceAndOneTarget() throws Rejection {
    var spec = replicated("db", 0);
    var endpoint = spec.getEndpointSpecBuilder();
    var port =
        endpoint.addPortsBuilder().setPublishedPort(80).setTargetPort(80).setHostAddr("127.0.0.1");
    assertThatThrownBy(() -> service(spec.clone(), "host"))
        .hasMessageContaining("can't be confined to 127.0.0.1");
    var second = endpoint.addPortsBuilder().mergeFrom(port.build()).setHostAddr("0.0.0.0");
    assertThatThrownBy(() -> service(spec.clone(), "bridge")).hasMessageContaining("duplicate");
    second.setHostAddr("::1").setTargetPort(81);
    assertThatThrownBy(() -> service(spec.clone(), "bridge")).hasMessageContaining("duplicate");
    second.setTargetPort(80);
    service(spec, "bridge");
    assertThat(world.state().services().values())
        .singleElement()
        .matches(db -> db.getEndpoint().getPortsCount() == 2);
  }

  @Test
  void theIngressNetworkIsReplacedOnlyWhileNothingIsPublished() throws Rejection {
    var published = replicated("web", 1);
    published.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);
    assertThatThrownBy(() -> network(spec("mesh").setIngress(true)))
        .hasMessageContaining("already present");
    remove("ingress");
    assertThatThrownBy(() -> service(published)).hasMessageContaining("needs ingress network");
    var chosen =
        spec("mesh", "10.1.0.0/24").setIngress(true).putOptions(Networks.MTU_OPTION, "1400");
    assertThat(
            new NetworkAdmission()
                .create(world.state(), Network.newBuilder().setSpec(chosen.build()).build(), "id")
                .warnings())
        .singleElement()
        .asString()
        .contains("only reserved");
    network(spec("mesh").setIngress(true));
    service(published);
    assertThatThrownBy(() -> remove("mesh")).hasMessageContaining("in use by service web");
  }

  @Test
  void aContainerHasAnAddressInAnAttachableNetworkForAsLongAsItsNodeAsks() throws Rejection {
    network(spec("open").setAttachable(true));
    network(spec("closed"));

    var answers = ask("n1", "open", "closed");
    assertThat(answers.getFirst().getAttachment().getAddressesList())
        .containsExactly("10.8.1.2/24");
    assertThat(answers.getLast().getRefusal()).contains("not manually attachable");
    world.node("n2", node -> able(node, Networks.OVERLAY_CAPABILITY));
    assertThat(ask("n2", "open").getFirst().getRefusal()).contains("already in network");
    assertThatThrownBy(() -> remove("open")).hasMessageContaining("a container on node n1");
    assertThat(ask("n1")).isEmpty();
    remove("open");
  }

  @Test
  void aWorkersContainersLeaveHalfOfTheFreeAddresses() throws Rejection {
    network(spec("open", "10.1.0.0/28").setAttachable(true));
    for (var count : List.of(3, 20, 40)) {
      assertThat(ask(containers(count)))
          .filteredOn(ContainerAttachment::hasAttachment)
          .hasSize(Math.min(count, 7));
    }
    assertThat(ask(containers(40)).getLast().getRefusal()).contains("at most half");
    service(replicated("web", 5), "open");
    assertThat(addresses("web")).hasSize(5);
  }

  @Test
  void allThatANodeMayAskIsAnswered() throws Rejection {
    network(spec("open", "10.1.0.0/16").setAttachable(true).setEnableIpv6(true));
    var count = 1;
    while (Networks.canAnswer(containers(count + 1))) {
      count++;
    }
    assertThat(ask(containers(count))).hasSize(count).allMatch(ContainerAttachment::hasAttachment);
  }

  @Test
  void aSecondSubnetServesWhenTheFirstIsFull() throws Rejection {
    network(spec("a", "10.1.0.0/30", "10.2.0.0/24"));
    service(replicated("web", 1), "a");
    assertThat(virtualIps("web")).containsExactly("10.1.0.2/30");
    assertThat(addresses("web")).containsExactly("10.2.0.2/24");
    assertThatThrownBy(() -> network(spec("b", "10.1.0.0/16", "10.1.2.0/24")))
        .hasMessageContaining("overlaps");
  }

  private static List<ContainerNetwork> containers(int count) {
    var request = ContainerNetwork.newBuilder().setTarget("open");
    return IntStream.range(0, count)
        .mapToObj(i -> request.setContainerId("%064x".formatted(i)).build())
        .toList();
  }

  private List<ContainerAttachment> ask(List<ContainerNetwork> requests) {
    world.node(
        "n1",
        node ->
            node.setDescription(
                node.getDescription().toBuilder()
                    .clearContainerNetworks()
                    .addAllContainerNetworks(requests)));
    return Objects.requireNonNull(world.settle().state().node("n1")).getContainerAttachmentsList();
  }

  private List<ContainerAttachment> ask(String nodeId, String... networks) {
    world.node(
        nodeId,
        node -> {
          var description = node.getDescriptionBuilder().clearContainerNetworks();
          Stream.of(networks)
              .forEach(each ->
                  description.addContainerNetworksBuilder().setContainerId("c").setTarget(each));
          return node;
        });
    return Objects.requireNonNull(world.settle().state().node(nodeId))
        .getContainerAttachmentsList();
  }

  private void reaches(String node, String... networks) {
    world.node(
        node,
        builder -> {
          builder.getDescriptionBuilder().getHostBuilder().addAllNetworks(List.of(networks));
          return builder;
        });
  }

  private List<String> warnings(NetworkSpec.Builder spec) throws Rejection {
    var asked = Network.newBuilder().setSpec(spec).build();
    return new NetworkAdmission().create(world.state(), asked, "id").warnings();
  }

  @Test
  void aNewSubnetAvoidsTheNetworksOfEveryNode() throws Rejection {
    reaches("n1", "10.8.1.0/24", "fd00::/64");
    reaches("n2", "10.8.2.0/23", "10.8.4.7/32");

    assertThat(warnings(spec("a"))).isEmpty();
    assertThat(network(spec("a")).getSubnets(0).getSubnet()).isEqualTo("10.8.5.0/24");
    assertThat(warnings(spec("b", "10.8.3.0/24", "10.9.0.0/24", "fd00::/48")))
        .satisfiesExactly(
            first ->
                assertThat(first).contains("10.8.3.0/24 overlaps the network 10.8.2.0/23", "n2"),
            second -> assertThat(second).contains("fd00::/48 overlaps", "n1"));
  }

  @Test
  void aRouteThatCoversThePoolGivesWayWithAWarning() throws Rejection {
    reaches("n1", "10.0.0.0/8", "10.8.1.0/24");

    assertThat(warnings(spec("a")))
        .singleElement()
        .asString()
        .contains("10.8.2.0/24 overlaps the network 10.0.0.0/8");
  }
}
