package dev.skein.manager.service.admission;

import static dev.skein.manager.plan.World.restartPolicy;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ExtensionFieldsTest {

  private static ServiceSpec before() {
    var spec = World.replicated("web", 3).setMaxUnavailable(0);
    spec.setAutoscale(Autoscale.newBuilder().setMax(5).setTargetRps(9));
    spec.getUpdateConfigBuilder().setParallelism(2).setCanary(1);
    restartPolicy(spec).setMaxDelay(Times.proto(Duration.ofMinutes(1)));
    spec.getTaskTemplateBuilder()
        .getPlacementBuilder()
        .addConstraints("node.role==worker")
        .setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK);
    return spec.build();
  }

  /// What Docker's client has read and would send back.
  private static ServiceSpec.Builder asDockerSeesIt(ServiceSpec spec) {
    var seen = spec.toBuilder().clearMaxUnavailable().clearAutoscale();
    seen.getUpdateConfigBuilder().clearCanary();
    seen.getTaskTemplateBuilder().clearRestartPolicy();
    seen.getTaskTemplateBuilder().getPlacementBuilder().clearStrategy();
    return seen;
  }

  @Test
  void aFixedAddressStaysWithItsNetwork() {
    var given = ServiceSpec.newBuilder();
    given.getTaskTemplateBuilder().addNetworksBuilder().setTarget("net");
    var before = given.clone();
    before.getTaskTemplateBuilder().getNetworksBuilder(0).setIpv4Address("10.0.1.9");

    assertThat(ExtensionFields.kept(before.build(), given.build())).isEqualTo(before.build());
  }

  @Test
  void whatAClientDoesNotKnowStaysAsItIs() {
    assertThat(ExtensionFields.kept(before(), asDockerSeesIt(before()).build()))
        .isEqualTo(before());
  }

  @Test
  void whatItKnowsAndWhatItSaysAfterAllIsTaken() {
    var given = asDockerSeesIt(before());
    given.setMaxUnavailable(2).clearMode().getModeBuilder().getGlobalBuilder();
    given.getUpdateConfigBuilder().clearParallelism();
    given.getTaskTemplateBuilder().getPlacementBuilder().clearConstraints();

    var kept = ExtensionFields.kept(before(), given.build());
    assertThat(kept.getMaxUnavailable()).isEqualTo(2);
    assertThat(kept.getMode()).isEqualTo(given.getMode());
    assertThat(kept.getUpdateConfig().hasParallelism()).isFalse();
    assertThat(kept.getUpdateConfig().getCanary()).isEqualTo(1);
    assertThat(kept.getTaskTemplate().getPlacement().getConstraintsList()).isEmpty();
  }

  @Test
  void aNodeStaysEphemeral() {
    var before =
        NodeSpec.newBuilder()
            .putLabels("zone", "a")
            .setEphemeral(true)
            .setDrainDeadline(Times.proto(Duration.ZERO))
            .build();
    var kept = ExtensionFields.kept(before, NodeSpec.newBuilder().putLabels("zone", "b").build());
    assertThat(kept).isEqualTo(before.toBuilder().putLabels("zone", "b").build());
  }

  private static EndpointSpec endpoint(PortConfig... ports) {
    return EndpointSpec.newBuilder().addAllPorts(List.of(ports)).build();
  }

  private static PortConfig port(String address, int published, int target) {
    return PortConfig.newBuilder()
        .setHostAddr(address)
        .setPublishedPort(published)
        .setTargetPort(target)
        .build();
  }

  @Test
  void aPortNeverLosesItsAddress() {
    var before = endpoint(port("127.0.0.1", 1, 2), port("::1", 1, 2), port("10.0.0.1", 3, 4));
    assertThat(
            ExtensionFields.kept(
                before, endpoint(port("", 1, 2), port("", 1, 2), port("", 5, 4), port("", 6, 2))))
        .isEqualTo(
            endpoint(
                port("127.0.0.1", 1, 2),
                port("::1", 1, 2),
                port("10.0.0.1", 5, 4),
                port("", 6, 2)));
    var onHost = port("", 3, 4).toBuilder().setPublishMode(PublishMode.PUBLISH_MODE_HOST).build();
    assertThat(ExtensionFields.kept(before, endpoint(onHost)).getPorts(0).getHostAddr())
        .isEqualTo("10.0.0.1");
  }

  private static ServiceSpec mounting(String mount, String rest) throws IOException {
    return TextFormat.parse(
        "name: 'web' task_template {container_spec {mounts {target: '/data' %s}}} %s"
            .formatted(mount, rest),
        ServiceSpec.class);
  }

  @Test
  void aServiceKeepsItsKindOfMountWhenTheOtherClientDeploysItsFile() throws IOException {
    var volume = "type: MOUNT_TYPE_VOLUME source: 'data'";
    var shipped =
        mounting(
            volume + " volume_options {seed_image: 'seed:1'}",
            "shipped_from {key: '/data' value: '/app/data'}");
    var bound = mounting("type: MOUNT_TYPE_BIND source: '/app/data'", "");
    var elsewhere = mounting("type: MOUNT_TYPE_BIND source: '/srv'", "");
    var warnings = new ArrayList<String>();
    assertThat(ExtensionFields.kept(shipped, mounting(volume, ""))).isEqualTo(shipped);
    assertThat(RelativeBindMounts.kept(elsewhere, shipped, false, warnings)).isEqualTo(shipped);
    assertThat(
            RelativeBindMounts.kept(
                shipped, ExtensionFields.kept(shipped, elsewhere), true, warnings))
        .isEqualTo(elsewhere);
    // Skein's client sends the origins back with the bind that its user asks for.
    assertThat(
            RelativeBindMounts.kept(shipped, ExtensionFields.kept(shipped, bound), false, warnings))
        .isEqualTo(bound);
    assertThat(warnings).isEmpty();
    assertThat(RelativeBindMounts.kept(bound, shipped, false, warnings)).isEqualTo(bound);
    assertThat(
            RelativeBindMounts.kept(shipped, ExtensionFields.kept(shipped, bound), true, warnings))
        .isEqualTo(shipped);
    assertThat(warnings).hasSize(2).first().asString().contains("--mount-rm /data web");

    var unseeded = mounting(volume, "shipped_from {key: '/data' value: '/app/data/'}");
    assertThat(RelativeBindMounts.kept(bound, unseeded, false, warnings)).isEqualTo(bound);
    assertThat(
            RelativeBindMounts.kept(
                unseeded, ExtensionFields.kept(unseeded, bound), true, warnings))
        .isEqualTo(unseeded);
    var named = mounting("type: MOUNT_TYPE_VOLUME source: 'other'", "");
    assertThat(
            RelativeBindMounts.kept(shipped, ExtensionFields.kept(shipped, named), true, warnings))
        .isEqualTo(named);
  }

  @Test
  void optionsStayWithTheirPortWhenPortsAreReordered() {
    var plain = PortConfig.newBuilder().setTargetPort(80).setPublishedPort(8080).build();
    var limited = plain.toBuilder().setOptions(PortOptions.newBuilder().setMaxRate(5)).build();
    var added = plain.toBuilder().setPublishedPort(80).build();
    var before = before().toBuilder();
    before.getEndpointSpecBuilder().addPorts(limited);
    var given = asDockerSeesIt(before());
    given.getEndpointSpecBuilder().addPorts(added).addPorts(plain);
    assertThat(ExtensionFields.kept(before.build(), given.build()).getEndpointSpec().getPortsList())
        .containsExactly(added, limited);
  }
}
