package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.model.replica.Singletons;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.Workload;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Generates the specs of a small cluster: its settings, its nodes and its services.
/// `GeneratedFieldsTest` checks that no field that affects scheduling is missing.
///
/// Each run uses only some of the options, but uses those often. With all at once, few tasks would
/// find a node, and few would compete for one.
final class RandomSpecs {
  /// The networks that the user creates at the start.
  static final List<NetworkSpec> NETWORKS =
      List.of(
          network("plain", "overlay", 1).build(),
          network("encrypted", "overlay", 2).putOptions("encrypted", "").build(),
          network("lan", "macvlan", 3).putOptions("parent", "eth0").build(),
          network("bridged", "lan-bridge", 4).putOptions("parent", "eth0").build());

  private static final long NODE_SIZE = 4_000_000_000L;
  private static final int HOST_PORT = 9_000;

  enum Option {
    UNEQUAL_NODES,
    CONSTRAINTS,
    PINNING,
    PREFERENCES,
    PLATFORMS,
    MAX_REPLICAS,
    RESERVATIONS,
    GENERIC_RESOURCES,
    PRIVILEGES,
    PORTS,
    NETWORKS,
    VOLUMES,
    BINDS,
    SIDECARS,
    VMS,
    BAD_NODES,
    HEALTH_CHECKS,
    RESTART_POLICIES,
    UPDATE_POLICIES,
    OTHER_MODES
  }

  private final Chance chance;
  private final List<String> nodeIds;
  private final Set<Option> options = EnumSet.noneOf(Option.class);
  private int count;

  RandomSpecs(Chance chance, List<String> nodeIds) {
    this.chance = chance;
    this.nodeIds = nodeIds;
    Stream.of(Option.values()).filter(_ -> chance.in(3)).forEach(options::add);
  }

  /// Whether the run's specs may have all of these options.
  boolean has(Set<Option> wanted) {
    return options.containsAll(wanted);
  }

  private boolean uses(Option option) {
    return options.contains(option) && chance.in(2);
  }

  private static NetworkSpec.Builder network(String name, String driver, int number) {
    var spec = NetworkSpec.newBuilder().setName(name).setDriver(driver).setEnableIpv6(number == 1);
    var subnet = "192.168.%d.0/24".formatted(number);
    var range = driver.equals("overlay") ? "" : subnet;
    spec.getIpamBuilder().addConfigBuilder().setSubnet(subnet).setIpRange(range);
    if (spec.getEnableIpv6()) {
      spec.getIpamBuilder().addConfigBuilder().setSubnet("fd00::/64");
    }
    return spec;
  }

  private com.google.protobuf.Duration seconds(Integer... choices) {
    return Times.proto(Duration.ofSeconds(chance.of(List.of(choices))));
  }

  // ---- The cluster and its nodes

  /// Each setting has its default, or a value near one of its limits.
  ClusterSpec cluster() {
    var spec = ClusterSpec.newBuilder();
    var orchestration = spec.getOrchestrationBuilder();
    orchestration.setAutopilot(chance.in(2)).setAutoRebalance(chance.in(4));
    if (chance.in(2)) {
      orchestration.setTaskHistoryRetentionLimit(chance.of(List.of(0, 1, 1_000)));
    }
    if (chance.in(2)) {
      orchestration.setAutopilotReplaceAfter(seconds(10, 120));
    }
    if (chance.in(4)) {
      orchestration.setPlacementStrategy(strategy());
    }
    if (chance.in(5)) {
      // The shortest period is rare, because a run then costs several times as much.
      var period = chance.in(5) ? Duration.ofMillis(100) : Duration.ofSeconds(20);
      spec.getDispatcherBuilder().setHeartbeatPeriod(Times.proto(period));
    }
    if (chance.in(5)) {
      spec.getDispatcherBuilder().setRestartTimeout(seconds(0, 300));
    }
    return spec.build();
  }

  private PlacementStrategy strategy() {
    return chance.in(3)
        ? PlacementStrategy.PLACEMENT_STRATEGY_SPREAD
        : PlacementStrategy.PLACEMENT_STRATEGY_BINPACK;
  }

  /// Changes the labels and the hardware of a standard node.
  void node(NodeSpec.Builder spec, NodeDescription.Builder node) {
    if (spec.getRole() == NodeRole.NODE_ROLE_WORKER && !chance.in(4)) {
      spec.putLabels("skein.promotable", "true");
    }
    if (chance.in(2)) {
      spec.putLabels("rack", "rack-" + chance.below(2));
    }
    node.getEngineBuilder().putLabels("disk", chance.in(3) ? "hdd" : "ssd");
    node.getPlatformBuilder().setArchitecture(differs() ? "aarch64" : "x86_64");
    if (options.contains(Option.VMS) && !differs()) {
      SimulatedVms.equip(node);
      node.getVmBuilder().setUefi(!differs());
    }
    var resources = node.getResourcesBuilder();
    resources.setNanoCpus(differs() ? NODE_SIZE / 2 : NODE_SIZE);
    resources.setMemoryBytes(differs() ? NODE_SIZE / 2 : NODE_SIZE);
    if (differs()) {
      resources.clearGenericResources();
    }
    resources
        .addGenericResourcesBuilder()
        .getDiscreteResourceSpecBuilder()
        .setKind("fpga")
        .setValue(2);
    node.addCapabilitiesBuilder().setName("overlay-encryption").setAvailable(true);
    node.addCapabilitiesBuilder().setName(Singletons.CAPABILITY).setAvailable(true);
    for (var name :
        List.of(
            "sctp",
            "container: privileged",
            Vms.capability(Vms.TPM),
            Vms.capability(Vms.SECURE_BOOT))) {
      node.addCapabilitiesBuilder().setName(name).setAvailable(!differs());
    }
    node.addInterfacesBuilder().setName("eth0").setBridge(!differs()).setNoCarrier(differs());
    if (differs()) {
      node.setMaxTasks(3);
    }
    if (differs()) {
      var port = node.getHostBuilder().addReservedPortsBuilder();
      port.setProtocol("tcp").setPort(HOST_PORT).setSshd(chance.in(2));
    }
  }

  private boolean differs() {
    return options.contains(Option.UNEQUAL_NODES) && chance.in(3);
  }

  // ---- Services

  /// Services that are deployed together. They may share a volume or namespaces.
  List<ServiceSpec> stack(int size) {
    var specs = new ArrayList<ServiceSpec.Builder>();
    for (var i = 0; i < size; i++) {
      specs.add(service().toBuilder());
    }
    declareWorkloads(specs);
    var owner = specs.getFirst();
    var other = specs.getLast();
    if (!isPlainContainer(owner) || !isPlainContainer(other)) {
      return specs.stream().map(RandomSpecs::declared).toList();
    }
    if (uses(Option.SIDECARS)) {
      joinNamespaces(other, owner);
    } else if (uses(Option.VOLUMES)) {
      for (var spec : List.of(owner, other)) {
        mount(spec, MountType.MOUNT_TYPE_VOLUME, owner.getName() + "-shared");
        spec.setVolumeTogether(chance.in(2)).clearVolumeRoaming();
      }
    }
    return specs.stream().map(RandomSpecs::declared).toList();
  }

  /// Lets replicas share a named volume unless they are spread, since admission needs one of both.
  private static ServiceSpec declared(ServiceSpec.Builder spec) {
    var demand = Demand.current(Service.newBuilder().setSpec(spec).build());
    var mode = spec.getMode();
    var hasSeveral =
        mode.getReplicated().getReplicas() > 1 || mode.hasReplicatedJob() || spec.hasAutoscale();
    var needsChoice =
        demand.pinnedData().stream()
            .anyMatch(it -> it.kind() == Demand.Storage.Kind.LOCAL_VOLUME && !it.isPerSlot());
    return hasSeveral && needsChoice && !ProgressOracle.spreads(demand)
        ? spec.clone().setVolumeTogether(true).build()
        : spec.build();
  }

  /// Makes some stacks stateless or clustered, without drawing a random number.
  private void declareWorkloads(List<ServiceSpec.Builder> specs) {
    var kind = (options.size() + count) % 6;
    for (var spec : specs) {
      if (!spec.getMode().hasReplicated() || spec.getWorkload() != Workload.WORKLOAD_UNSPECIFIED) {
        continue;
      }
      switch (kind) {
        case 0 -> spec.setWorkload(Workload.WORKLOAD_STATELESS);
        case 1 -> spec.setWorkload(Workload.WORKLOAD_CLUSTERED);
        case 2 -> spec.setWorkload(Workload.WORKLOAD_CLUSTERED).setWorkloadGroup("group");
        default -> {}
      }
    }
  }

  private static boolean isPlainContainer(ServiceSpec.Builder spec) {
    return spec.getMode().hasReplicated() && spec.getTaskTemplate().getRuntime().isEmpty();
  }

  private void joinNamespaces(ServiceSpec.Builder sidecar, ServiceSpec.Builder owner) {
    var task = sidecar.getTaskTemplateBuilder();
    var joined = task.getContainerSpecBuilder().clearHostPid().getNamespaceOwnersBuilder();
    switch (chance.below(3)) {
      case 0 -> joined.setPid(owner.getName());
      case 1 -> {
        joined.setIpc(owner.getName());
        owner.getTaskTemplateBuilder().getContainerSpecBuilder().setIpcShareable(true);
      }
      default -> {
        joined.setNetwork(owner.getName());
        task.clearNetworks().addNetworksBuilder().setTarget("none");
        sidecar.clearEndpointSpec();
      }
    }
  }

  ServiceSpec service() {
    var spec = ServiceSpec.newBuilder().setName("service-" + count++);
    var task = spec.getTaskTemplateBuilder();
    var container = task.getContainerSpecBuilder().setImage("app").addEnv("VERSION=0");
    task.getResourcesBuilder().getReservationsBuilder();
    mode(spec);
    placement(task.getPlacementBuilder());
    reservations(task.getResourcesBuilder().getReservationsBuilder());
    if (uses(Option.BAD_NODES)) {
      container.addEnv(SimulatedWorker.FAILS_ON + chance.of(nodeIds));
    }
    if (uses(Option.HEALTH_CHECKS)) {
      container.getHealthcheckBuilder().addTest("CMD").addTest("check");
      if (chance.in(2)) {
        container
            .getHealthcheckBuilder()
            .setInterval(seconds(5))
            .setTimeout(seconds(2))
            .setRetries(4)
            .setStartInterval(seconds(1))
            .setStartPeriod(seconds(5));
      }
    }
    if (uses(Option.RESTART_POLICIES)) {
      restartPolicy(task.getRestartPolicyBuilder());
      container.setStopGracePeriod(seconds(3, 60));
    }
    if (uses(Option.PORTS)) {
      port(spec.getEndpointSpecBuilder().addPortsBuilder());
    }
    if (uses(Option.VMS) && spec.getMode().hasReplicated()) {
      vm(task);
      return spec.build();
    }
    if (uses(Option.PRIVILEGES)) {
      container.setPrivileged(chance.in(2)).setHostPid(!container.getPrivileged());
    }
    if (uses(Option.NETWORKS)) {
      joinNetwork(spec);
    }
    mounts(spec);
    return declared(spec);
  }

  /// A service or job that may be a singleton, with the run's other options.
  ServiceSpec singleton(String name) {
    var spec = service().toBuilder().setName(name).clearAutoscale().clearWorkloadGroup();
    if (spec.getMode().hasReplicatedJob() || spec.getMode().hasGlobalJob()) {
      spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(3).setMaxConcurrent(1);
    } else {
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(1);
    }
    if (spec.hasUpdateConfig()) {
      spec.getUpdateConfigBuilder().clearOrder();
      spec.getRollbackConfigBuilder().clearOrder();
    }
    return spec.setWorkload(Workload.WORKLOAD_SINGLETON).build();
  }

  private void mode(ServiceSpec.Builder spec) {
    var mode = spec.getModeBuilder();
    switch (uses(Option.OTHER_MODES) ? chance.below(6) : -1) {
      case 0, 1, 2 -> mode.getGlobalBuilder();
      case 3 -> mode.getReplicatedJobBuilder().setTotalCompletions(3).setMaxConcurrent(2);
      case 4 -> mode.getGlobalJobBuilder();
      case 5 -> {
        mode.getReplicatedBuilder().setReplicas(1);
        spec.getAutoscaleBuilder().setMin(chance.between(1, 2)).setMax(3).setTargetCpu(50);
      }
      default -> mode.getReplicatedBuilder().setReplicas(replicas());
    }
    if (mode.hasReplicatedJob() || mode.hasGlobalJob()) {
      spec.getTaskTemplateBuilder().getContainerSpecBuilder().addArgs(SimulatedWorker.COMPLETING);
    } else if (uses(Option.UPDATE_POLICIES)) {
      rollout(spec.getUpdateConfigBuilder().setCanary(chance.in(4) ? 1 : 0));
      rollout(spec.getRollbackConfigBuilder());
      if (mode.hasReplicated() && chance.in(3)) {
        spec.setMaxUnavailable(chance.between(1, 2));
      }
    }
  }

  int replicas() {
    return chance.of(List.of(1, 1, 2, 3, nodeIds.size()));
  }

  private void rollout(UpdateConfig.Builder config) {
    config
        .setParallelism(chance.below(3))
        .setDelay(seconds(0, 3))
        .setMonitor(seconds(0, 10))
        .setMaxFailureRatio(chance.in(2) ? 0 : 0.5)
        .setFailureActionValue(chance.between(1, 3))
        .setOrderValue(chance.between(1, 2));
    if (chance.in(3)) {
      config.setProgressDeadline(seconds(60));
    }
  }

  private void restartPolicy(RestartPolicy.Builder policy) {
    policy.setDelay(seconds(0, 10));
    switch (chance.below(4)) {
      case 0 -> policy.setConditionValue(chance.between(1, 3));
      case 1 -> policy.setMaxAttempts(3).setWindow(seconds(60));
      case 2 -> policy.setMaxDelay(seconds(20));
      default -> {}
    }
  }

  private void placement(Placement.Builder placement) {
    if (uses(Option.CONSTRAINTS)) {
      placement.addConstraints(constraint());
    }
    if (uses(Option.PINNING)) {
      placement.addConstraints("node.hostname==" + chance.of(nodeIds));
    }
    if (uses(Option.PREFERENCES)) {
      var label = chance.of(List.of("node.labels.zone", "node.labels.rack", "engine.labels.disk"));
      placement.addPreferencesBuilder().getSpreadBuilder().setSpreadDescriptor(label);
    } else if (uses(Option.PREFERENCES)) {
      placement.setStrategy(strategy());
    }
    if (uses(Option.PLATFORMS)) {
      var architecture = chance.of(List.of("amd64", "x86_64", "arm64", ""));
      placement.addPlatformsBuilder().setOs("linux").setArchitecture(architecture);
    }
    if (uses(Option.MAX_REPLICAS)) {
      placement.setMaxReplicas(chance.in(4) ? 2 : 1);
    }
  }

  private String constraint() {
    var node = chance.of(nodeIds);
    var is = chance.in(2) ? "==" : "!=";
    return chance.of(
        List.of(
            "node.id" + is + node,
            "node.hostname" + is + node,
            "node.hostname in (%s, %s)".formatted(node, chance.of(nodeIds)),
            "node.ip" + is + chance.of(List.of("10.0.0.1", "10.0.0.2/31")),
            "node.role" + is + "manager",
            "node.platform.os" + is + "linux",
            "node.platform.arch" + is + "x86_64",
            "node.labels.zone" + is + "East",
            "node.labels.rack notin (rack-0, rack-2)",
            "engine.labels.disk" + is + "ssd"));
  }

  private void reservations(Resources.Builder reservations) {
    if (options.contains(Option.RESERVATIONS) && !chance.in(4)) {
      var amount = NODE_SIZE / 100 * chance.of(List.of(25, 60, 60));
      var _ = chance.in(4) ? reservations.setNanoCpus(amount) : reservations.setMemoryBytes(amount);
    }
    if (uses(Option.GENERIC_RESOURCES)) {
      var resource = reservations.addGenericResourcesBuilder();
      if (chance.in(3)) {
        resource.getNamedResourceSpecBuilder().setKind(SimulatedDemands.GPU).setValue("one");
      } else {
        resource
            .getDiscreteResourceSpecBuilder()
            .setKind(chance.in(2) ? SimulatedDemands.GPU : "fpga")
            .setValue(chance.between(1, 2));
      }
    }
  }

  private void port(PortConfig.Builder port) {
    port.setTargetPort(80);
    if (chance.in(4)) {
      port.setPublishMode(PublishMode.PUBLISH_MODE_INGRESS);
    } else {
      port.setPublishMode(PublishMode.PUBLISH_MODE_HOST).setPublishedPort(HOST_PORT);
      port.setProtocolValue(chance.in(2) ? 0 : chance.between(1, 3));
    }
  }

  private void vm(TaskSpec.Builder task) {
    var hardware = SimulatedVms.STATUS.getHardware();
    var vm = task.setRuntime("vm").getVmBuilder().setMemoryBytes(NODE_SIZE / 4);
    if (chance.in(2)) {
      vm.setFirmware(Firmware.FIRMWARE_UEFI).setTpm(chance.in(2)).setSecureBoot(chance.in(2));
    } else {
      vm.setFirmware(Firmware.FIRMWARE_BIOS)
          .setMachineType(hardware.getMachineType())
          .setCpuModel(chance.in(4) ? "Haswell-v1" : hardware.getCpuModel());
    }
  }

  private void joinNetwork(ServiceSpec.Builder spec) {
    var attachment = spec.getTaskTemplateBuilder().addNetworksBuilder();
    var number = chance.between(0, NETWORKS.size());
    if (number == 0) {
      attachment.setTarget(chance.of(List.of("host", "bridge")));
      return;
    }
    var network = NETWORKS.get(number - 1);
    attachment.setTarget(network.getName());
    if (spec.getMode().getReplicated().getReplicas() == 1
        && !spec.hasAutoscale()
        && !spec.hasUpdateConfig()) {
      attachment.setIpv4Address("192.168.%d.%d".formatted(number, 100 + count));
      if (network.getEnableIpv6()) {
        attachment.setIpv6Address("fd00::" + (100 + count));
      } else if (network.containsOptions("parent")) {
        attachment.setMacAddress("02:00:00:00:00:%02x".formatted(count));
      }
    }
  }

  private void mounts(ServiceSpec.Builder spec) {
    var name = spec.getName() + (chance.in(4) ? "-{{.Task.Slot}}" : "");
    if (uses(Option.VOLUMES)) {
      switch (chance.below(6)) {
        case 0 -> mount(spec, MountType.MOUNT_TYPE_VOLUME, chance.in(2) ? "" : "v-{{.Task.ID}}");
        case 1, 2 ->
            mount(spec, MountType.MOUNT_TYPE_VOLUME, name)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .setName("local")
                .putOptions("type", "nfs")
                .putOptions("o", "addr=192.0.2.1")
                .putOptions("device", ":/" + name);
        default -> mount(spec, MountType.MOUNT_TYPE_VOLUME, name).setReadOnly(chance.in(6));
      }
    }
    if (uses(Option.BINDS)) {
      switch (chance.below(8)) {
        case 0 -> mount(spec, MountType.MOUNT_TYPE_TMPFS, "");
        case 1 -> mount(spec, MountType.MOUNT_TYPE_IMAGE, "assets").setReadOnly(true);
        case 2 -> mount(spec, MountType.MOUNT_TYPE_BIND, "/run/app.sock");
        default -> mount(spec, MountType.MOUNT_TYPE_BIND, "/srv/" + name).setReadOnly(chance.in(6));
      }
    }
    spec.setVolumeRoaming(
        spec.getTaskTemplate().getContainerSpec().getMountsCount() > 0 && chance.in(6));
  }

  private static MountSpec.Builder mount(ServiceSpec.Builder spec, MountType type, String source) {
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    var target = "/mnt/" + container.getMountsCount();
    return container.addMountsBuilder().setType(type).setSource(source).setTarget(target);
  }

  /// The spec after an update, which may leave the service without a node.
  ServiceSpec updated(ServiceSpec before) {
    var spec = before.toBuilder();
    var task = spec.getTaskTemplateBuilder();
    switch (chance.below(8)) {
      case 0 -> task.getPlacementBuilder().addConstraints(constraint());
      case 1 -> placement(task.getPlacementBuilder().clear());
      case 2 -> reservations(task.getResourcesBuilder().getReservationsBuilder().clear());
      case 3 -> task.setForceUpdate(task.getForceUpdate() + 1);
      default -> task.getContainerSpecBuilder().setEnv(0, "VERSION=" + count++);
    }
    return declared(spec);
  }
}
