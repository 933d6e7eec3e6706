package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// LAN networks from their admission to their tasks. Nodes a and b have 192.168.1.2 and .3, and the
/// interfaces eth0 and enp1s0.
final class LanNetworkTest extends StackWorld {
  private static final String PARENT = " options { key: 'parent' value: 'eth0' }";
  private static final String ON_B = " options { key: 'parent.b' value: 'enp1s0.20' }";
  private static final String SUBNET =
      " ipam { config { subnet: '192.168.1.0/24' ip_range: '192.168.1.0/29' } }";
  private static final String MAC = "02:00:00:ab:cd:ef";

  LanNetworkTest() {
    plug("a", "192.168.1.2", "eth0");
    plug("b", "192.168.1.3", "enp1s0");
  }

  private void plug(String name, String address, String link) {
    world.node(
        name,
        node -> {
          node.getStatusBuilder().setAddr(address);
          node.getDescriptionBuilder().addInterfacesBuilder().setName(link);
          node.getDescriptionBuilder().addCapabilitiesBuilder().setName("vm").setAvailable(true);
          return node;
        });
  }

  /// Creates a macvlan network, and returns the warnings.
  private List<String> lan(String name, String text) throws Exception {
    var spec = NetworkSpec.newBuilder().setName(name).setDriver("macvlan");
    spec.mergeFrom(TextFormat.parse(text, NetworkSpec.class));
    var request = CreateObjectRequest.newBuilder();
    request.getObjectBuilder().getNetworkBuilder().setSpec(spec);
    var admitted =
        new Admission(List::of, new SecureRandom())
            .admit(world.state(), new Mutation.CreateObject(request.build(), ids.next()));
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private void removeNetwork(String name) throws Rejection {
    var request = RemoveObjectRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_NETWORK);
    admit(new Mutation.RemoveObject(request.setRef(name).build()));
  }

  private NetworkAttachmentConfig.Builder join(String service, String network) {
    return spec(service).getTaskTemplateBuilder().addNetworksBuilder().setTarget(network);
  }

  private ServiceSpec.Builder guest(String name, String network) {
    join(name, network);
    spec(name).getTaskTemplateBuilder().setRuntime("vm").clearContainerSpec();
    container(name).setImage("server");
    return spec(name);
  }

  private List<String> duplicates() {
    return ProblemFinder.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .filter(each -> each.getType() == ProblemType.PROBLEM_TYPE_DUPLICATE_MAC)
        .map(Problem::getCause)
        .toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "options { key: 'parent' value: 'eth0.4095' } | invalid parent 'eth0.4095'",
        "options { key: 'parent' value: 'eth0 up' } | invalid parent",
        "options { key: 'parent.b' value: '' } | invalid parent ''",
        "options { key: 'macvlan_mode' value: 'passthru' } | use bridge",
        "options { key: 'encrypted' value: '' } | cannot be ingress, internal or encrypted",
        "internal: true | cannot be ingress, internal or encrypted",
        "ingress: true | cannot be ingress, internal or encrypted",
        "enable_ipv6: true | needs both",
        "enable_ipv6: true ipam { config { subnet: '10.1.0.0/24' } } | needs both",
        "ipam { config { subnet: 'fd00::/64' } } | needs both",
        "ipam { config { subnet: '192.168.0.0/16' } } | lan has the subnet 192.168.1.0/24 already",
        "ipam { config { subnet: '10.1.0.0/24' } } | add --ip-range",
        "driver: 'ipvlan' | or macvlan or lan-bridge"
      })
  void aNetworkThatCannotWorkIsRefused(String text, String reason) throws Exception {
    lan("lan", PARENT + SUBNET);
    assertThatThrownBy(() -> lan("other", PARENT + " " + text))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining(reason);
  }

  @Test
  void likelyMistakesGetWarnings() throws Exception {
    assertThat(lan("good", PARENT + ON_B + SUBNET)).isEmpty();
    var whole = " ipam { config { subnet: '10.1.0.0/24' ip_range: '10.1.0.0/24' } }";
    assertThat(lan("odd", "driver: 'lan-bridge'" + whole + PARENT))
        .singleElement()
        .asString()
        .startsWith("no node has the parent eth0 as a bridge");
  }

  @Test
  void aStackWhoseNetworkWasCreatedWithoutARangeIsStillDeployed() throws Exception {
    var text = "name: 'shop_lan' driver: 'macvlan' ipam { config { subnet: '10.1.0.0/24' } }";
    var spec = TextFormat.parse(text + PARENT, NetworkSpec.class).toBuilder();
    var inFile = file.getContentBuilder().addNetworksBuilder().mergeFrom(spec.build());
    inFile.getIpamBuilder().getConfigBuilder(0).setIpRange("10.1.0.0/24");
    join("web", "shop_lan");
    deployed();
    var old = requireNonNull(world.state().byName(Kinds.NETWORK, "shop_lan")).toBuilder();
    old.getSpecBuilder().getIpamBuilder().getConfigBuilder(0).clearIpRange();
    old.getSubnetsBuilder(0).clearIpRange();
    world.change(ChangeSets.update(Kinds.NETWORK, old.build()));

    inFile.getIpamBuilder().getConfigBuilder(0).clearIpRange();

    assertThat(deployed().getWarningsList()).isEmpty();
  }

  @Test
  void tasksGetNoAddressOfANodeAndTheServiceNoVirtualIp() throws Exception {
    lan("lan", PARENT + ON_B + SUBNET);
    join("web", "lan");
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();

    var tasks = world.running(service("web").getId());
    assertThat(tasks).extracting(Task::getNodeId).containsExactlyInAnyOrder("a", "b");
    assertThat(tasks)
        .extracting(task -> task.getAttachments(0).getAddresses(0))
        .containsExactlyInAnyOrder("192.168.1.4/24", "192.168.1.5/24");
    assertThat(service("web").getEndpoint().getVirtualIpsList()).isEmpty();

    join("dns", "lan").setIpv4Address("192.168.1.3");
    assertThatThrownBy(this::dryRun).hasMessageContaining("192.168.1.3 is the address of a node");
  }

  @Test
  void aServiceThatHasLostItsLanIsNotAsDesiredAndHasOneProblem() throws Exception {
    lan("lan", PARENT + SUBNET);
    join("web", "lan");
    deployed();
    world.node(
        "a", node -> node.setDescription(node.getDescription().toBuilder().clearInterfaces()));

    var explained = ServiceExplanation.of(world.state(), service("web"), world.now());
    assertThat(explained.getAsDesired()).isFalse();
    assertThat(explained.toString()).contains("web.1 is cut off from LAN network lan on node a");
    assertThat(ProblemFinder.of(new Observation(world.state(), Map.of(), List.of(), world.now())))
        .map(Problem::getType)
        .containsExactly(ProblemType.PROBLEM_TYPE_LAN_DOWN);
  }

  @Test
  void neitherATaskNorItsVolumeGoesToANodeWithoutTheParent() throws Exception {
    lan("lan", PARENT + SUBNET);
    join("web", "lan");
    spec("web").getTaskTemplateBuilder().setRuntime("container");
    container("web")
        .setImage("web")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("data")
        .setTarget("/data");
    deployed();
    assertThat(task("web").getNodeId()).isEqualTo("a");

    var reason = "it reports no usable interface eth0, which LAN network lan needs";
    world.scale(service("web").getId(), 0).work();
    var group = VolumeGroup.of(world.state(), "a", "data");
    assertThat(
            new MoveTargets(world.state())
                .refusal(
                    group,
                    requireNonNull(world.state().node("b")),
                    VolumeJobType.VOLUME_JOB_TYPE_MOVE))
        .contains(reason);

    join("dns", "lan");
    spec("dns").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==b");
    createByHand(spec("dns"));
    world.work();
    assertThat(ServiceExplanation.of(world.state(), service("dns"), world.now()).toString())
        .contains(reason);
  }

  @Test
  void aFixedMacAddressHasOneTaskAtATimeAndOutlivesItsNode() throws Exception {
    lan("lan", PARENT + ON_B + SUBNET);
    join("dns", "lan").setMacAddress("02-00-00-AB-CD-EF");
    deployed();
    assertThat(task("dns").getAttachments(0).getMacAddress()).isEqualTo(MAC);
    assertThat(lines(deployed())).allMatch(line -> !line.contains("update"));

    var first = task("dns");
    world.nodeState(first.getNodeId(), NodeState.NODE_STATE_DOWN).passWorking(ofSeconds(10));
    assertThat(task("dns").getNodeId()).isNotEmpty().isNotEqualTo(first.getNodeId());
    assertThat(task("dns").getAttachments(0).getMacAddress()).isEqualTo(MAC);

    join("twin", "lan").setMacAddress(MAC);
    assertThatThrownBy(this::dryRun).hasMessageContaining("fixed address of another service");
    assertThatThrownBy(() -> createByHand(spec("twin")))
        .hasMessageContaining("fixed address of another service");
    drop("twin");
    spec("dns").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    assertThatThrownBy(this::dryRun).hasMessageContaining("single replica");
  }

  @ParameterizedTest
  @CsvSource({"03:00:00:00:00:01, multicast", "00:00:00:00:00:00, use one", "2:0:0:0:0:1, use one"})
  void anInvalidMacAddressIsRefused(String mac, String reason) throws Exception {
    lan("lan", PARENT + SUBNET);
    join("dns", "lan").setMacAddress(mac);
    assertThatThrownBy(this::dryRun).hasMessageContaining(reason);
  }

  @Test
  void aFilesMacAddressGoesToTheLanAndIsRefusedElsewhere() throws Exception {
    lan("lan", PARENT + SUBNET);
    lan("proxy", "driver: 'overlay'");
    join("dns", "proxy").setMacAddress(MAC);
    join("dns", "lan").setMacAddress(MAC);
    join("web", "proxy").setMacAddress("nonsense");
    assertThatThrownBy(this::dryRun).hasMessageContaining("service web: mac_address needs a LAN");

    drop("web");
    assertThat(deployed().getWarningsList()).isEmpty();
    assertThat(task("dns").getAttachmentsList())
        .extracting(each -> each.getMacAddress())
        .containsExactly("", MAC);
    join("other", "proxy").setMacAddress(MAC);
    assertThatThrownBy(() -> createByHand(spec("other"))).hasMessageContaining("only a network of");
  }

  @Test
  void aGuestGetsNoAddressButKeepsItsNetworkUntilItHasStopped() throws Exception {
    lan("lan", PARENT);
    join("web", "lan");
    assertThatThrownBy(() -> createByHand(spec("web"))).hasMessageContaining("has no subnet");
    createByHand(guest("erp", "lan"));
    world.work();
    assertThat(task("erp").getAttachments(0).getAddressesList()).isEmpty();

    removeByHand("erp");
    removeNetwork("lan");
    world.settle();
    assertThat(world.state().objects(Kinds.NETWORK).size()).isOne();
    world.work();
    assertThat(world.state().objects(Kinds.NETWORK).size()).isZero();
  }

  @Test
  void aGuestNeedsARoutedCardForWhatTheNodesSendToIt() throws Exception {
    lan("lan", PARENT + SUBNET);
    var plain = guest("erp", "lan");
    var withPort = plain.clone();
    withPort.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);
    var withRoute = plain.clone();
    withRoute.addRoutesBuilder().setHost("erp.example.com").setTargetPort(80);
    var withProbe = plain.clone();
    withProbe
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .getHealthcheckBuilder()
        .addTest("TCP")
        .addTest("22");
    for (var spec : List.of(withPort, withRoute, withProbe)) {
      assertThatThrownBy(() -> createByHand(spec)).hasMessageContaining("a second card");
    }
    plain.getTaskTemplateBuilder().getNetworksBuilder(0).setIpv4Address("192.168.1.50");
    assertThatThrownBy(() -> createByHand(plain)).hasMessageContaining("sets its address");

    withPort.getTaskTemplateBuilder().addNetworksBuilder().setTarget("bridge");
    createByHand(withPort);
    world.work();
    assertThat(task("erp").getAttachments(0).getAddressesList()).isEmpty();
  }

  @Test
  void twoTasksWithOneMacAddressOnOneLanAreAProblem() throws Exception {
    lan("lan", PARENT + SUBNET);
    lan("guests", PARENT);
    lan("vlan", "options { key: 'parent' value: 'eth0.20' }");
    join("web", "lan");
    guest("erp", "guests");
    guest("far", "vlan");
    deployed();
    assertThat(duplicates()).isEmpty();

    for (var name : List.of("erp", "far")) {
      var task = task(name).toBuilder();
      task.getStatusBuilder()
          .getVmBuilder()
          .addCardsBuilder()
          .setNetworkId(task.getAttachments(0).getNetworkId())
          .setMacAddress("02:42:c0:a8:01:04");
      world.change(ChangeSets.update(task.build()));
    }
    assertThat(duplicates())
        .hasSize(2)
        .allMatch(cause -> cause.contains("erp.1") && cause.contains("web.1"));
    world.removeService(service("erp").getId()).work();
    assertThat(duplicates()).isEmpty();
  }
}
