package dev.skein.system.sim;

import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import dev.skein.state.ClusterState;
import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Decides by brute force where tasks fit, by the rules in the manual. It shares no code with the
/// scheduler. Lives for one state.
final class PlacementOracle {
  private static final Pattern CONSTRAINT =
      Pattern.compile("([\\w.]+) *(==|!=| in | notin ) *\\(?([^)]*)\\)?");

  private final ClusterState state;
  private final Map<String, List<Occupant>> occupants = new HashMap<>();

  /// @param holds the generic resources that the task has, or else those that it asks for
  private record Occupant(Demand demand, List<GenericResource> holds) {}

  /// @param leaving the tasks whose capacity counts as free, besides those that are stopping
  PlacementOracle(ClusterState state, Predicate<Task> leaving) {
    this.state = state;
    for (var task : state.tasks().values()) {
      if (TaskStates.isPlaced(task) && !leaving.test(task)) {
        on(task.getNodeId())
            .add(new Occupant(Demand.of(task, state), task.getGenericResourcesList()));
      }
    }
  }

  private List<Occupant> on(String nodeId) {
    return occupants.computeIfAbsent(nodeId, _ -> new ArrayList<>());
  }

  /// The nodes that can take one more such task now.
  ///
  /// @param only the id of the only node that the task may have; empty for any
  List<Node> places(Demand demand, String only) {
    return state.nodes().values().stream()
        .filter(node -> only.isEmpty() || node.getId().equals(only))
        .filter(node -> isEligible(demand, node) && hasCapacity(demand, node))
        .toList();
  }

  /// Whether the tasks fit all at once. Tries every assignment to nodes.
  ///
  /// @param only gives the id of the only node that a task may have; empty for any
  boolean fitTogether(List<Task> tasks, Function<Task, String> only) {
    if (tasks.isEmpty()) {
      return true;
    }
    var demand = Demand.of(tasks.getFirst(), state);
    for (var node : places(demand, only.apply(tasks.getFirst()))) {
      on(node.getId()).add(new Occupant(demand, demand.genericResources()));
      var othersFit = fitTogether(tasks.subList(1, tasks.size()), only);
      on(node.getId()).removeLast();
      if (othersFit) {
        return true;
      }
    }
    return false;
  }

  // ---- Capacity

  private boolean hasCapacity(Demand demand, Node node) {
    var others = on(node.getId());
    var description = node.getDescription();
    var cpus = demand.nanoCpus();
    var memory = demand.memoryBytes();
    var replicas = 1;
    var generic = new ArrayList<>(demand.genericResources());
    for (var other : others) {
      cpus += other.demand.nanoCpus();
      memory += other.demand.memoryBytes();
      replicas += other.demand.service().getId().equals(demand.service().getId()) ? 1 : 0;
      generic.addAll(other.holds);
      if (!Collections.disjoint(other.demand.hostPorts(), demand.hostPorts())) {
        return false;
      }
    }
    var replicasMax = demand.task().getPlacement().getMaxReplicas();
    var offered = description.getResources().getGenericResourcesList();
    return cpus <= description.getResources().getNanoCpus()
        && memory <= description.getResources().getMemoryBytes()
        && (replicasMax == 0 || replicas <= replicasMax)
        && (description.getMaxTasks() == 0 || others.size() < description.getMaxTasks())
        && demand.genericResources().stream().allMatch(each -> isEnough(each, generic, offered));
  }

  private static boolean isEnough(
      GenericResource wanted, List<GenericResource> used, List<GenericResource> offered) {
    return count(used, kind(wanted)) <= count(offered, kind(wanted))
        && (!wanted.hasNamedResourceSpec()
            || Collections.frequency(used, wanted) <= Collections.frequency(offered, wanted));
  }

  private static String kind(GenericResource resource) {
    return resource.getNamedResourceSpec().getKind() + resource.getDiscreteResourceSpec().getKind();
  }

  private static long count(List<GenericResource> resources, String kind) {
    return resources.stream()
        .filter(each -> kind(each).equals(kind))
        .mapToLong(
            each -> each.hasNamedResourceSpec() ? 1 : each.getDiscreteResourceSpec().getValue())
        .sum();
  }

  // ---- Eligibility

  /// Whether the node could take such a task if it had no others.
  static boolean isEligible(Demand demand, Node node) {
    return node.getStatus().getState() == NodeState.NODE_STATE_READY
        && !node.getStatus().getShuttingDown()
        && node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_ACTIVE
        && mayStay(demand, node)
        && hasPlatform(demand, node.getDescription().getPlatform())
        && hasLans(demand, node.getDescription())
        && hasHardware(demand.task().getVm(), node.getDescription().getVm())
        && capabilities(demand).allMatch(name -> hasCapability(node, name));
  }

  /// Whether the node satisfies the constraints, and reserves none of the task's ports.
  static boolean mayStay(Demand demand, Node node) {
    return satisfiesConstraints(demand, node)
        && node.getDescription().getHost().getReservedPortsList().stream()
            .noneMatch(
                port -> demand.hostPorts().contains(port.getPort() + "/" + port.getProtocol()));
  }

  private static Stream<String> capabilities(Demand demand) {
    var task = demand.task();
    var runtime = task.getRuntime().isEmpty() ? "container" : task.getRuntime();
    var needed = Stream.<String>builder().add(runtime);
    if (task.getContainerSpec().getPrivileged() || task.getContainerSpec().getHostPid()) {
      needed.add(runtime + ": privileged");
    }
    if (task.getVm().getTpm()) {
      needed.add(Vms.capability(Vms.TPM));
    }
    if (task.getVm().getSecureBoot()) {
      needed.add(Vms.capability(Vms.SECURE_BOOT));
    }
    for (var network : task.getNetworksList()) {
      if (!network.getTarget().equals("host")) {
        needed.add("overlay");
      }
      if (network.getEncrypted()) {
        needed.add("overlay-encryption");
      }
    }
    if (demand.endpoint().getPortsList().stream()
        .anyMatch(port -> port.getProtocol() == Protocol.PROTOCOL_SCTP)) {
      needed.add("sctp");
    }
    return needed.build();
  }

  private static boolean hasCapability(Node node, String name) {
    return node.getDescription().getCapabilitiesList().stream()
        .anyMatch(each -> each.getName().equals(name) && each.getAvailable());
  }

  private static boolean hasPlatform(Demand demand, Platform actual) {
    var wanted = demand.task().getPlacement().getPlatformsList();
    return wanted.isEmpty()
        || wanted.stream()
            .anyMatch(each ->
                isEmptyOr(each.getOs(), List.of(actual.getOs()))
                    && isEmptyOr(
                        each.getArchitecture()
                            .replace("amd64", "x86_64")
                            .replace("arm64", "aarch64"),
                        List.of(actual.getArchitecture())));
  }

  private static boolean isEmptyOr(String wanted, List<String> offered) {
    return wanted.isEmpty() || offered.contains(wanted);
  }

  private static boolean hasHardware(VmSpec wanted, VmSupport offered) {
    return (wanted.getFirmware() != Firmware.FIRMWARE_UEFI || offered.getUefi())
        && isEmptyOr(wanted.getMachineType(), offered.getMachineTypesList())
        && isEmptyOr(wanted.getCpuModel(), offered.getCpuModelsList());
  }

  private static boolean hasLans(Demand demand, NodeDescription node) {
    return demand.task().getNetworksList().stream()
        .filter(NetworkAttachmentConfig::hasLan)
        .map(NetworkAttachmentConfig::getLan)
        .allMatch(lan ->
            node.getInterfacesList().stream()
                .anyMatch(link ->
                    link.getName().equals(lan.getOptionsOrThrow("parent"))
                        && !link.getNoCarrier()
                        && (link.getBridge() || lan.getDriver().equals("macvlan"))));
  }

  static boolean satisfiesConstraints(Demand demand, Node node) {
    return demand.task().getPlacement().getConstraintsList().stream()
        .allMatch(constraint -> satisfies(node, constraint));
  }

  private static boolean satisfies(Node node, String constraint) {
    var parts = CONSTRAINT.matcher(constraint);
    if (!parts.matches()) {
      throw new IllegalArgumentException("the oracle can't parse the constraint " + constraint);
    }
    var key = parts.group(1);
    var actual = value(node, key);
    var matches =
        Pattern.compile(" *, *")
            .splitAsStream(parts.group(3))
            .anyMatch(
                each -> key.equals("node.ip") ? isIn(actual, each) : each.equalsIgnoreCase(actual));
    return matches == List.of("==", " in ").contains(parts.group(2));
  }

  /// Empty if the node lacks the label.
  private static String value(Node node, String key) {
    var description = node.getDescription();
    var label = key.substring(key.lastIndexOf('.') + 1);
    return switch (key) {
      case "node.id" -> node.getId();
      case "node.hostname" -> description.getHostname();
      case "node.ip" -> node.getStatus().getAddr();
      case "node.role" -> node.getRole() == NodeRole.NODE_ROLE_MANAGER ? "manager" : "worker";
      case "node.platform.os" -> description.getPlatform().getOs();
      case "node.platform.arch" -> description.getPlatform().getArchitecture();
      default ->
          key.startsWith("engine.")
              ? description.getEngine().getLabelsOrDefault(label, "")
              : node.getSpec().getLabelsOrDefault(label, "");
    };
  }

  /// @param block an IPv4 address, with or without a prefix length
  private static boolean isIn(String address, String block) {
    var slash = block.indexOf('/');
    if (slash < 0 || address.isEmpty()) {
      return address.equals(block);
    }
    var hostBits = Integer.SIZE - Integer.parseInt(block.substring(slash + 1));
    return bits(address) >>> hostBits == bits(block.substring(0, slash)) >>> hostBits;
  }

  private static int bits(String address) {
    return ByteBuffer.wrap(Inet4Address.ofLiteral(address).getAddress()).getInt();
  }
}
