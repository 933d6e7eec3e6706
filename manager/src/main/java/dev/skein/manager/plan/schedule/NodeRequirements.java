package dev.skein.manager.plan.schedule;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.volume.state.ClaimSizes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.UnclaimedVolumes;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodePorts;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.Singletons;
import dev.skein.model.service.Defaults;
import dev.skein.model.vm.CpuModels;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VmSpec;
import dev.skein.state.ClusterState;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The requirements of one revision of a service on a node, parsed once for many nodes.
///
/// @param constraints constraints that must all hold; null when one of them can't hold anywhere
/// @param fixedPorts the host ports with their addresses
/// @param sctp whether it publishes an SCTP port
/// @param privileged whether it needs a node that allows privileged containers
/// @param singleton whether it needs a node that can fence it
/// @param hardware of a virtual machine; null for other tasks
/// @param spreadOver labels to spread over, for example `node.labels.zone`, outermost first
/// @param maxReplicasPerNode 0 for no limit
/// @param placement the placement as written, for explanations and for its strategy
/// @param featureLevel the lowest level of a program that understands the whole revision
/// @param written the writable mounts whose files outlive a task
/// @param shares the network shares that a node must have mounted
/// @param claimBytes the size of the volume claims that pin one replica
/// @param task the revision's template, for its mounts
public record NodeRequirements(
    String runtime,
    @Nullable List<Constraint> constraints,
    List<Platform> platforms,
    Resources reservations,
    List<HostPort> hostPorts,
    List<PortConfig> fixedPorts,
    List<NetworkAttachmentConfig> networks,
    boolean sctp,
    boolean privileged,
    boolean singleton,
    @Nullable VmSpec hardware,
    List<String> spreadOver,
    long maxReplicasPerNode,
    Placement placement,
    int featureLevel,
    List<DataMount> written,
    Shares.Required shares,
    int claimBytes,
    TaskSpec task) {
  /// Aliases of architectures, with the names used for comparisons.
  private static final Map<String, String> ARCHITECTURES =
      Map.of("amd64", "x86_64", "arm64", "aarch64");

  public static NodeRequirements of(SpecRevision revision) {
    return of(Service.getDefaultInstance(), revision);
  }

  /// Adds what the nodes have reported about the service's mounts.
  public static NodeRequirements of(Service service, SpecRevision revision) {
    var task = revision.getTask();
    var placement = task.getPlacement();
    return new NodeRequirements(
        Defaults.runtime(task),
        constraints(placement.getConstraintsList()),
        placement.getPlatformsList(),
        Vms.reservations(task),
        HostPort.of(revision.getEndpoint()),
        revision.getEndpoint().getPortsList().stream().filter(HostPort::isFixed).toList(),
        task.getNetworksList(),
        revision.getEndpoint().getPortsList().stream()
            .anyMatch(port -> port.getProtocol() == Protocol.PROTOCOL_SCTP),
        ContainerSettingRules.isPrivileged(task.getContainerSpec()),
        revision.getSingleton(),
        Vms.isVm(task) ? Vms.hardware(task) : null,
        placement.getPreferencesList().stream()
            .map(preference -> preference.getSpread().getSpreadDescriptor())
            .toList(),
        placement.getMaxReplicas(),
        placement,
        featureLevel(revision),
        DataMount.written(task),
        Shares.Required.of(service, task),
        ClaimSizes.estimate(service, task, mount -> Shares.isShare(service, mount)),
        task);
  }

  /// The owner of a tmpfs and the pull policy are new values of old fields.
  private static int featureLevel(SpecRevision revision) {
    var task = revision.getTask();
    var hasNewValue =
        PullPolicy.isNever(task)
            || task.getContainerSpec().getMountsList().stream()
                .anyMatch(mount -> !Mounts.tmpfsOwner(mount).isEmpty());
    // A node runs the task without knowing its commit.
    var needed = FeatureLevels.needs(revision.toBuilder().clearCommit().build());
    return Math.max(needed, hasNewValue ? Feature.FEATURE_SAFE_DEFAULTS_VALUE : 0);
  }

  /// What the task template and the workload of a service's present spec ask for.
  public static NodeRequirements of(Service service) {
    var spec = service.getSpec();
    return of(
        service,
        SpecRevision.newBuilder()
            .setTask(spec.getTaskTemplate())
            .setSingleton(Singletons.isDeclared(spec))
            .build());
  }

  NodeRequirements withoutConstraints() {
    return new NodeRequirements(
        runtime,
        List.of(),
        platforms,
        reservations,
        hostPorts,
        fixedPorts,
        networks,
        sctp,
        privileged,
        singleton,
        hardware,
        spreadOver,
        maxReplicasPerNode,
        placement.toBuilder().clearConstraints().build(),
        featureLevel,
        written,
        shares,
        claimBytes,
        task);
  }

  /// The nodes to which a service's replicas must return, by slot.
  public Map<Integer, VolumeLocator.Home> homes(ClusterState state, String serviceId) {
    var service = state.service(serviceId);
    return service == null ? Map.of() : data(state, service).homes();
  }

  /// Where the data of a service's replicas is. The service need not exist.
  public UnclaimedVolumes data(ClusterState state, Service service) {
    return new UnclaimedVolumes(state, service, task, this::constraintsHold);
  }

  /// The named volumes that tie a replica to its node.
  List<String> volumes() {
    return VolumeLocator.volumesOf(task);
  }

  /// The first constraint that the node violates, as written; "" for none.
  public String violated(Node node) {
    for (var text : placement.getConstraintsList()) {
      var constraint = constraints(List.of(text));
      if (constraint == null || !constraint.getFirst().isSatisfiedBy(node)) {
        return text;
      }
    }
    return "";
  }

  private static @Nullable List<Constraint> constraints(List<String> texts) {
    try {
      return Constraint.parseAll(texts);
    } catch (ConstraintException unreadable) {
      // The constraint names something unknown, or another version admitted it. It must match no
      // node rather than every node.
      return null;
    }
  }

  /// Why the node can't get such a task, whatever tasks it has now; null when it may get one.
  public @Nullable NodeFilter refusalOf(Node node) {
    if (!NodeStates.isReady(node) || node.getStatus().getShuttingDown()) {
      return NodeFilter.NOT_READY;
    }
    var availability = node.getSpec().getAvailability();
    if (availability == NodeAvailability.NODE_AVAILABILITY_PAUSE
        || availability == NodeAvailability.NODE_AVAILABILITY_DRAIN) {
      return NodeFilter.NOT_AVAILABLE;
    }
    if (!has(node, runtime)) {
      return NodeFilter.RUNTIME;
    }
    if (FeatureLevels.level(node) < featureLevel) {
      return NodeFilter.OUTDATED;
    }
    if (networkLack(node) != null) {
      return NodeFilter.NETWORK;
    }
    if (sctp && Networks.lack(node.getDescription(), Ports.SCTP_CAPABILITY) != null) {
      return NodeFilter.SCTP;
    }
    if (!constraintsHold(node)) {
      return NodeFilter.CONSTRAINTS;
    }
    if (privileged && !has(node, runtime + ": " + ContainerSettingRules.PRIVILEGED)) {
      return NodeFilter.PRIVILEGED;
    }
    if (singleton && !has(node, Singletons.CAPABILITY)) {
      return NodeFilter.FENCING;
    }
    if (!shares.missingOn(node).isEmpty()) {
      return NodeFilter.SHARE;
    }
    if (hardwareLack(node) != null) {
      return NodeFilter.HARDWARE;
    }
    if (reservedPort(node) != null) {
      return NodeFilter.RESERVED_PORT;
    }
    return platformFits(node) ? null : NodeFilter.PLATFORM;
  }

  /// Whether such a task competes with other tasks for a node's resources, ports or replica limit.
  public boolean needsRoom() {
    return reservations.getNanoCpus() > 0
        || reservations.getMemoryBytes() > 0
        || reservations.getGenericResourcesCount() > 0
        || !hostPorts.isEmpty()
        || maxReplicasPerNode > 0;
  }

  /// Whether the node has the generic resources of one task, whatever its tasks hold now.
  public boolean hasGenericResources(Node node) {
    return new GenericResourceUse().shortOf(node.getDescription().getResources(), reservations)
        == null;
  }

  /// Why the node can't give a virtual machine its hardware; null if it can.
  @Nullable String hardwareLack(Node node) {
    if (hardware == null) {
      return null;
    }
    var support = node.getDescription().getVm();
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI && !support.getUefi()) {
      return "it has no UEFI firmware: install the package ovmf there";
    }
    var lack = Vms.securityLack(hardware, node.getDescription());
    if (!lack.isEmpty()) {
      return lack;
    }
    var type = hardware.getMachineType();
    if (!type.isEmpty() && !support.getMachineTypesList().contains(type)) {
      return "its QEMU lacks the machine type %s: \"skein node inspect\" lists its types"
          .formatted(type);
    }
    var model = hardware.getCpuModel();
    var missing = model.isEmpty() ? null : CpuModels.lack(support, model);
    return missing == null
        ? null
        : "it can't run the %s: \"skein node inspect\" lists its models".formatted(missing);
  }

  /// A host-mode port of the task that the node leaves to another program; null if there is none.
  public @Nullable NodePort reservedPort(Node node) {
    var reserved = node.getDescription().getHost().getReservedPortsList();
    for (var port : fixedPorts) {
      var addresses = Ports.address(port).stream().toList();
      var found = NodePorts.find(reserved, port.getProtocol(), port.getPublishedPort(), addresses);
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  /// Whether a task on the node has to leave it: the node is drained, a constraint no longer holds,
  /// or the node's admin has reserved one of its ports. A paused node keeps its tasks.
  public boolean evicts(Node node) {
    var reserved = reservedPort(node);
    return isDrained(node) || !constraintsHold(node) || (reserved != null && !reserved.getSshd());
  }

  /// Whether all tasks have to leave the node: a user drains it, or its machine shuts down.
  public static boolean isDrained(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_DRAIN
        || node.getStatus().getShuttingDown();
  }

  private static boolean has(Node node, String name) {
    // Without an iterator: this runs for each node and each waiting service.
    var description = node.getDescription();
    for (var i = 0; i < description.getCapabilitiesCount(); i++) {
      var capability = description.getCapabilities(i);
      if (capability.getName().equals(name)) {
        return capability.getAvailable();
      }
    }
    return false;
  }

  /// Why the node can't give a task its networks; null if it can.
  @Nullable String networkLack(Node node) {
    for (var network : networks) {
      if (network.getTarget().equals(Networks.HOST)) {
        continue;
      }
      var lack = Networks.lack(node.getDescription(), Networks.OVERLAY_CAPABILITY);
      if (lack == null && network.getEncrypted()) {
        lack = Networks.lack(node.getDescription(), Networks.ENCRYPTION_CAPABILITY);
      }
      if (lack != null) {
        return lack;
      }
    }
    return lanLack(node);
  }

  /// Why the node can't put a task on its LANs; null if it can.
  public @Nullable String lanLack(Node node) {
    for (var network : networks) {
      var lack = network.hasLan() ? Lans.lack(network.getLan(), node.getDescription()) : null;
      if (lack != null) {
        return "%s, which LAN network %s needs".formatted(lack, network.getLan().getName());
      }
    }
    return null;
  }

  /// Whether the node satisfies all placement constraints.
  public boolean constraintsHold(Node node) {
    if (constraints == null) {
      return false;
    }
    for (var constraint : constraints) {
      if (!constraint.isSatisfiedBy(node)) {
        return false;
      }
    }
    return true;
  }

  private boolean platformFits(Node node) {
    if (platforms.isEmpty()) {
      return true;
    }
    var actual = node.getDescription().getPlatform();
    for (var platform : platforms) {
      var osFits = platform.getOs().isEmpty() || platform.getOs().equalsIgnoreCase(actual.getOs());
      var architectureFits =
          platform.getArchitecture().isEmpty()
              || architecture(platform).equals(architecture(actual));
      if (osFits && architectureFits) {
        return true;
      }
    }
    return false;
  }

  private static String architecture(Platform platform) {
    var name = LetterCase.lower(platform.getArchitecture());
    return ARCHITECTURES.getOrDefault(name, name);
  }
}
