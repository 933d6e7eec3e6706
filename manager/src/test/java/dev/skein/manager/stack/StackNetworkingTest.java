package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Services that share namespaces, and services with fixed addresses.
final class StackNetworkingTest extends StackWorld {
  private void join(String joiner, String owner) {
    depend(joiner, owner, DEPENDENCY_CONDITION_STARTED);
    for (var name : List.of(joiner, owner)) {
      spec(name).getTaskTemplateBuilder().clearRuntime();
      container(name).setImage("busybox");
    }
    container(joiner).getNamespaceOwnersBuilder().setNetwork(owner);
    spec(joiner).getTaskTemplateBuilder().addNetworksBuilder().setTarget("none");
  }

  private void confine(String name, String node) {
    var placement = spec(name).getTaskTemplateBuilder().getPlacementBuilder();
    placement.clearConstraints().addConstraints("node.id==" + node);
  }

  private void assertJoined(String joiner, String owner) {
    assertThat(task(joiner).getStatus().getState()).isEqualTo(TaskState.TASK_STATE_RUNNING);
    assertThat(task(joiner).getNamespaceOwners().getNetwork()).isEqualTo(task(owner).getId());
    assertThat(task(joiner).getNodeId()).isEqualTo(task(owner).getNodeId());
  }

  @Test
  void aChainFollowsItsOwnerThroughACrashAndADrain() throws Rejection {
    join("app", "vpn");
    join("tail", "app");
    deployed();
    assertJoined("tail", "vpn");

    world.fail(task("vpn")).passWorking(ofSeconds(1));
    assertThat(task("app").getStatus().getErr()).startsWith("waiting for service vpn to start");
    world.passWorking(ofSeconds(10));
    assertJoined("app", "vpn");
    assertThat(task("app").getRestarts()).isZero();

    var node = requireNonNull(world.state().node(task("vpn").getNodeId())).toBuilder();
    node.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN);
    world.change(ChangeSets.update(node.build()));
    world.passWorking(ofSeconds(10));
    assertThat(task("vpn").getNodeId()).isNotEqualTo(node.getId());
    assertJoined("app", "vpn");
    assertJoined("tail", "vpn");
  }

  @Test
  void anOwnerGoesWhereItsJoinerMayRun() throws Rejection {
    join("app", "vpn");
    for (var node : List.of("b", "a")) {
      confine("app", node);
      deployed();
      assertThat(task("vpn").getNodeId()).isEqualTo(node);
      assertJoined("app", "vpn");
    }
  }

  @Test
  void anOwnerStartsOnAnUnhealthyNodeIfItsJoinerMayRunNowhereElse() throws Rejection {
    var full = NodeConditions.of(NodePart.NODE_PART_DISK, NodeAilment.NODE_AILMENT_FULL, "full");
    world.node(
        "a",
        node ->
            node.setDescription(
                node.getDescription().toBuilder()
                    .setChecks(NodeChecks.newBuilder().addConditions(full))));
    join("app", "vpn");
    confine("app", "a");
    deployed();
    assertJoined("app", "vpn");
  }

  @Test
  void replicasJoinInPairs() throws Rejection {
    join("app", "vpn");
    List.of("app", "vpn")
        .forEach(it -> spec(it).getModeBuilder().getReplicatedBuilder().setReplicas(2));
    deployed();

    for (var slot = 1; slot <= 2; slot++) {
      assertThat(world.slot(service("app").getId(), slot).getNamespaceOwners().getNetwork())
          .isEqualTo(world.slot(service("vpn").getId(), slot).getId());
    }
    assertThat(task("vpn").getNodeId())
        .isNotEqualTo(world.slot(service("vpn").getId(), 2).getNodeId());
  }

  @Test
  void aSidecarJoinsAnotherReplicaIfItsOwnHasNoPlace() throws Rejection {
    join("app", "vpn");
    spec("vpn").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    spec("vpn").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    deployed();

    world.drain(task("app").getNodeId()).passWorking(ofSeconds(30));

    assertThat(world.running(service("app").getId()))
        .extracting(app -> app.getNamespaceOwners().getNetwork())
        .containsExactly(world.running(service("vpn").getId()).getFirst().getId());
  }

  @Test
  void strangersAndCirclesAreRefused() throws Rejection {
    join("app", "vpn");
    deployed();
    var stranger = spec("app").clone().setName("other").putLabels(Stacks.LABEL, "other");
    assertThatThrownBy(() -> createByHand(stranger)).hasMessageContaining("its own stack");

    container("vpn").getNamespaceOwnersBuilder().setPid("app");
    assertThatThrownBy(this::dryRun).hasMessageContaining("circle");
  }

  @Test
  void aDeployerSharesNoNamespaceWithAServiceBeyondItsRights() throws Rejection {
    var deployer =
        Principal.newBuilder()
            .setUser("dan")
            .setRole(UserRole.USER_ROLE_DEPLOYER)
            .addStacks("shop");
    var admission = new StackAdmission(ids, deployer.build(), world.now());
    join("shop_app", "shop_vpn");
    assertThat(admission.deploy(world.state(), file.build()).changes()).isNotEmpty();

    container("shop_vpn").addCapabilityAdd("CAP_NET_ADMIN");
    file.addOnly("shop_vpn");
    deployed();
    file.clearOnly().addOnly("shop_app");
    assertThatThrownBy(() -> admission.deploy(world.state(), file.build()))
        .hasMessageContaining("shares namespaces with service shop_vpn");
  }

  private void attach(String name, String address) {
    if (file.getContent().getNetworksCount() == 0) {
      var network = file.getContentBuilder().addNetworksBuilder().setName("net");
      network.getIpamBuilder().addConfigBuilder().setSubnet("172.22.1.0/24");
    }
    var task = spec(name).getTaskTemplateBuilder().clearNetworks();
    task.addNetworksBuilder().setTarget("net").setIpv4Address(address);
  }

  private String address(String name) {
    return task(name).getAttachments(0).getAddresses(0);
  }

  @Test
  void aFixedAddressIsKeptForALateServiceAndOutlivesItsNode() throws Rejection {
    attach("web", "");
    attach("dns", "172.22.1.2");
    depend("dns", "web", DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    assertThat(address("dns")).isEqualTo("172.22.1.2/24");

    container("dns").addEnv("NEW=1");
    deployed();
    var node = requireNonNull(world.state().node(task("dns").getNodeId())).toBuilder();
    node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    world.change(ChangeSets.update(node.build()));
    world.passWorking(ofSeconds(10));

    assertThat(task("dns").getNodeId()).isNotEmpty().isNotEqualTo(node.getId());
    assertThat(address("dns")).isEqualTo("172.22.1.2/24");
  }

  @Test
  void servicesSwapTheirAddresses() throws Rejection {
    for (var pair : List.of(List.of("one", "two"), List.of("two", "one"))) {
      attach(pair.getFirst(), "172.22.1.8");
      attach(pair.getLast(), "172.22.1.9");
      assertThat(deployed().getWarningsList()).isEmpty();
      assertThat(address(pair.getFirst())).isEqualTo("172.22.1.8/24");
      assertThat(address(pair.getLast())).isEqualTo("172.22.1.9/24");
    }
  }

  @Test
  void anAddressThatCannotBeGivenIsRefused() throws Rejection {
    attach("first", "172.22.1.9");
    deployed();
    attach("twin", "172.22.1.9");
    attach("outside", "172.23.0.9");
    attach("many", "172.22.1.10");
    spec("many").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    attach("late", service("first").getEndpoint().getVirtualIps(0).getAddr().replace("/24", ""));
    assertThatThrownBy(this::dryRun)
        .hasMessageContainingAll(
            "of another service", "not a usable address", "single replica", "is in use by")
        .hasMessageNotContaining("service first");
  }
}
