package dev.skein.manager.stack;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The leader refuses to add a setting that it would ignore, but keeps those that are there.
final class UnsupportedSettingsTest extends StackWorld {
  private static final String ICC = "com.docker.network.bridge.enable_icc";

  private void asContainer(String name) {
    spec(name).getTaskTemplateBuilder().clearRuntime();
    container(name).setImage("busybox");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          task_template {container_spec {healthcheck {test: ['curl', 'localhost']}}} | begin its test with CMD
          task_template {container_spec {secrets {secret_name: 'key' file {name: 'key' mode: 400}}}} | write 0400
          task_template {container_spec {mounts {type: MOUNT_TYPE_TMPFS target: '/t' tmpfs_options {mode: 1777}}}} | write 01777
          task_template {container_spec {mounts {type: MOUNT_TYPE_VOLUME source: 'v' target: '/v' volume_options {driver_config {name: 'rexray'}}}}} | use the driver local
          task_template {log_driver {name: 'fluentd'}}                   | --log-forward
          task_template {networks {target: 'net' aliases: 'db{{.Task.Slot}}'}} | hostname
          task_template {networks {target: 'net' driver_opts {key: 'com.docker.network.endpoint.sysctls' value: 'a=1'}}} | sysctls
          task_template {placement {constraints: 'node.rol==worker'}}    | has the unknown key 'node.rol'
          task_template {container_spec {env: 'PORT = 80'}}              | the variable 'PORT '
          labels {key: 'skein.routes' value: 'a.test:80'}                | name it skein.route
          task_template {container_spec {labels {key: 'skein.route' value: 'a.test:80'}}} | deploy.labels
          """)
  void aNewOrAnExistingServiceCannotGetOne(String setting, String advice) throws Exception {
    secret("hush");
    file.getContentBuilder().addNetworksBuilder().setName("net");
    asContainer("web");
    deployed();
    asContainer("new");
    TextFormat.merge(setting, spec("new"));
    assertThatThrownBy(this::dryRun).hasMessageContainingAll("service new", advice);

    drop("new");
    TextFormat.merge(setting, spec("web"));
    assertThatThrownBy(this::dryRun).hasMessageContainingAll("service web", advice);
  }

  @Test
  void aServiceWithoutReplicasMayNameAVolumePlugin() throws Exception {
    asContainer("backup");
    spec("backup").getModeBuilder().getReplicatedBuilder().setReplicas(0);
    TextFormat.merge(
        "mounts {type: MOUNT_TYPE_VOLUME source: 'v' target: '/v' volume_options {driver_config"
            + " {name: 'rclone'}}}",
        container("backup"));
    assertThat(deployed().getWarningsList()).anyMatch(it -> it.contains("driver rclone"));
  }

  @Test
  void aTmpfsWithAnOwnerAvoidsNodesOfThePreviousRelease() throws Exception {
    for (var id : world.state().nodes().values().stream().map(Node::getId).toList()) {
      var level = id.equals("b") ? FeatureLevels.PROGRAM : FeatureLevels.OLDEST_PEER;
      world.node(
          id,
          node -> node.setDescription(node.getDescription().toBuilder().setFeatureLevel(level)));
    }
    asContainer("web");
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    TextFormat.merge(
        "mounts {type: MOUNT_TYPE_TMPFS target: '/t' tmpfs_options {options {elements: ['uid',"
            + " '5']}}}",
        container("web"));
    deployed();
    assertThat(world.running(service("web").getId())).map(Task::getNodeId).containsOnly("b");
  }

  /// Stores the stack as 0.9.0 did, which accepted a health check without `CMD`.
  private void deployedWithABadHealthCheck() throws Rejection {
    asContainer("web");
    deployed();
    container("web").getHealthcheckBuilder().addTest("curl").addTest("localhost");
    var service = service("web").toBuilder();
    var task = service.getSpecBuilder().getTaskTemplateBuilder();
    task.getContainerSpecBuilder().setHealthcheck(container("web").getHealthcheck());
    world.change(ChangeSets.update(service.build()));
    var stack = requireNonNull(world.state().byName(Kinds.STACK, "shop"));
    var definition = Stacks.definition(world.state(), Stacks.latest(stack)).toBuilder();
    definition
        .getServicesBuilder(0)
        .getSpecBuilder()
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setHealthcheck(container("web").getHealthcheck());
    world.change(ChangeSets.update(Kinds.STACK_DEFINITION, definition.build()));
  }

  private boolean hasHealthCheck() {
    return service("web").getSpec().getTaskTemplate().getContainerSpec().hasHealthcheck();
  }

  @Test
  void oneThatIsThereBlocksNoDeploymentAndNoRollback() throws Rejection {
    deployedWithABadHealthCheck();
    container("web").addEnv("NEW=1");
    assertThat(deployed().getWarningsList()).singleElement().asString().contains("never runs");

    container("web").clearHealthcheck();
    deployed();
    assertThat(hasHealthCheck()).isFalse();
    rollBack(0);
    finish();
    assertThat(hasHealthCheck()).isTrue();
  }

  @Test
  void norAnUpdateOfTheService() throws Rejection {
    deployedWithABadHealthCheck();
    var scaled = service("web").getSpec().toBuilder().clearLabels();
    scaled.getModeBuilder().getReplicatedBuilder().setReplicas(0);
    var request = UpdateServiceRequest.newBuilder().setRef("web").setSpec(scaled);
    admit(new Mutation.UpdateService(request.build(), world.now()));
    assertThat(service("web").getSpec().getMode().getReplicated().getReplicas()).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    ICC + ", false, separate networks",
    "com.docker.network.bridge.enable_ip_masquerade, 0, internal: true",
    "com.docker.network.bridge.gateway_mode_ipv4, isolated, internal: true",
    "com.docker.network.bridge.host_binding_ipv4, 127.0.0.1, each port",
    "encrypt, true, the option encrypted"
  })
  void aNetworkCannotGetAnOptionThatPromisesIsolation(String key, String value, String advice)
      throws Rejection {
    entry("web");
    var network = file.getContentBuilder().addNetworksBuilder().setName("net");
    network.putOptions(key, value);
    assertThatThrownBy(this::dryRun).hasMessageContainingAll(key, advice);

    network.clearOptions().putOptions(ICC, "true");
    deployed();
    network.putOptions(key, value);
    assertThatThrownBy(this::dryRun).hasMessageContainingAll(key, advice);
  }

  private Network network() {
    return requireNonNull(world.state().byName(Kinds.NETWORK, "net"));
  }

  @Test
  void aNetworkThatHasSuchAnOptionStaysWhetherTheFileKeepsItOrNot() throws Rejection {
    entry("web");
    var wanted = file.getContentBuilder().addNetworksBuilder().setName("net");
    deployed();
    var old = network().toBuilder();
    old.getSpecBuilder().putOptions(ICC, "false");
    world.change(ChangeSets.update(Kinds.NETWORK, old.build()));

    wanted.putOptions(ICC, "false");
    deployed();
    wanted.clearOptions();
    deployed();
    assertThat(network().getId()).isEqualTo(old.getId());
  }
}
