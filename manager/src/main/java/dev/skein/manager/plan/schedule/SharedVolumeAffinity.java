package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotData;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Keeps the services of a stack that have [SharedVolumes] on one node. Applies only to replicas
/// without a home node of their own. Made for one state.
public final class SharedVolumeAffinity {
  private final ClusterState state;
  private final Map<String, SharedVolumes> stacks = new HashMap<>();
  // The services without a stack, whose replicas may have to stay with each other.
  private final Map<String, List<SharedVolumes.Use>> alone = new HashMap<>();
  private final Map<String, Collection<ServiceSpec>> members = new HashMap<>();

  /// The nodes on which a task may be placed.
  ///
  /// @param isSettled whether a task of the sharers has decided on the node
  /// @param otherwise begins the explanation while the task waits
  record Choice(Set<String> nodeIds, boolean isSettled, String otherwise) {
    boolean excludes(Node node) {
      return !nodeIds.contains(node.getId());
    }
  }

  public SharedVolumeAffinity(ClusterState state) {
    this.state = state;
  }

  /// The nodes for the next task of a group; null if no shared volume restricts it.
  @Nullable Choice choice(NodeReservations.Group group, ClusterOccupancy occupancy) {
    var own = occupancy.requirementsOf(group, state);
    var service = state.service(group.serviceId());
    var affinity = service == null ? List.<SharedVolumes.Use>of() : sharers(service);
    for (var sharer : affinity) {
      // A user who excludes the node of a service that shares the volume wants this service
      // elsewhere. That doesn't release a service from its own data.
      var isOwn = service != null && sharer.service().getName().equals(service.getSpec().getName());
      var node =
          Stream.concat(
                  Stream.concat(homes(sharer.service()), places(sharer, occupancy))
                      .filter(own::constraintsHold),
                  isOwn && keepsReplicasTogether(sharer.service())
                      ? homes(sharer.service())
                      : Stream.empty())
              .filter(each -> service == null || !AbandonedVolumes.isReleased(service, each))
              .findFirst()
              .orElse(null);
      if (node != null) {
        return new Choice(
            Set.of(node.getId()),
            true,
            sharer.volume().startsWith(NamespaceAffinity.NAMESPACES)
                ? "waiting for node %s, to run beside %s, because services share the %s"
                    .formatted(NodeNames.of(node), sharer.service().getName(), sharer.volume())
                : "waiting for node %s, which has the shared %s of %s%s"
                    .formatted(
                        NodeNames.of(node),
                        NodePaths.describe(sharer.volume()),
                        sharer.service().getName(),
                        adviseOnConstraint(own.violated(node), sharer.service())));
      }
    }
    return affinity.isEmpty() ? null : first(group, affinity, occupancy);
  }

  /// Returns "" unless a constraint is violated.
  private static String adviseOnConstraint(String violated, ServiceSpec spec) {
    return violated.isEmpty()
        ? ""
        : "; \"skein service update --constraint-rm '%s' %s\" allows that node"
            .formatted(violated, spec.getName());
  }

  private boolean keepsReplicasTogether(ServiceSpec spec) {
    return !new SharedVolumes(List.of(Shares.withoutReported(state, spec)))
        .group(spec.getName())
        .isEmpty();
  }

  /// The services that have to run on one node with this service.
  List<SharedVolumes.Use> sharers(Service service) {
    var stack = Stacks.owner(Kinds.SERVICE, service);
    var spec = service.getSpec();
    if (!stack.isEmpty()) {
      return stacks
          .computeIfAbsent(stack, _ -> volumes(stack, deploying(stack)))
          .group(spec.getName());
    }
    return spec.getTaskTemplate().getContainerSpec().getMountsCount() == 0
        ? List.of()
        : alone.computeIfAbsent(
            spec.getName(),
            name -> new SharedVolumes(List.of(Shares.withoutReported(state, spec))).group(name));
  }

  /// Returns the nodes for one task, which may also have to suit the services that share its
  /// namespaces.
  @Nullable Choice choice(Task task, ClusterOccupancy occupancy) {
    var choice = choice(ClusterOccupancy.group(task), occupancy);
    var service = state.service(task.getServiceId());
    if (choice != null && service != null && leavesUnpinnedData(choice, service, task, occupancy)) {
      return null;
    }
    var specs = service == null ? null : members.get(Stacks.owner(Kinds.SERVICE, service));
    return choice != null || service == null || specs == null
        ? choice
        : NamespaceAffinity.nodesFor(state, service, task.getSlot(), specs);
  }

  /// During an upgrade, a path doesn't pin its replica yet. Replicas that an earlier release has
  /// spread must not gather on one node's directory then.
  private boolean leavesUnpinnedData(
      Choice choice, Service service, Task task, ClusterOccupancy occupancy) {
    var paths = NodePaths.of(occupancy.requirementsOf(task, state).task()).keySet();
    if (paths.isEmpty() || Stacks.isInProject(state, service)) {
      return false;
    }
    return Stream.concat(Stream.of(task), occupancy.tasks(ClusterOccupancy.group(task)))
        .flatMap(each -> Slot.of(each).tasks(state).stream())
        .filter(old ->
            NodePaths.of(SpecRevisions.template(service, old.getSpecVersion())).keySet().stream()
                .anyMatch(paths::contains))
        .flatMap(old -> Stream.ofNullable(state.node(SlotData.nodeOf(old))))
        .anyMatch(node -> choice.excludes(node) && !Shares.areReportedBy(state, node));
  }

  /// The first task decides for all the services, so it needs a node that suits as many as
  /// possible.
  private Choice first(
      NodeReservations.Group group, List<SharedVolumes.Use> affinity, ClusterOccupancy occupancy) {
    var own = occupancy.requirementsOf(group, state);
    var all = affinity.stream().map(sharer -> requirements(sharer.service())).toList();
    var nodes = new ArrayList<>(state.nodes().values());
    nodes.removeIf(node -> !own.constraintsHold(node));
    all.forEach(each -> prefer(nodes, each::constraintsHold));
    prefer(
        nodes,
        node -> own.refusalOf(node) == null && occupancy.refusalOf(node, group, own) == null);
    all.forEach(each -> prefer(nodes, node -> each.refusalOf(node) == null));
    var together = requirements(together(affinity));
    prefer(nodes, node -> occupancy.refusalOf(node, group, together) == null);
    return new Choice(
        nodes.stream().map(Node::getId).collect(Collectors.toSet()), false, FilterCounts.NO_NODE);
  }

  private static void prefer(List<Node> nodes, Predicate<Node> wish) {
    if (nodes.stream().anyMatch(wish)) {
      nodes.removeIf(wish.negate());
    }
  }

  /// Returns a spec that reserves as much CPU and memory as all the sharing services together.
  private static ServiceSpec together(List<SharedVolumes.Use> affinity) {
    var spec = ServiceSpec.newBuilder();
    var sum = spec.getTaskTemplateBuilder().getResourcesBuilder().getReservationsBuilder();
    for (var sharer : affinity) {
      var each = Vms.reservations(sharer.service().getTaskTemplate());
      var tasks = SharedVolumes.tasks(sharer.service());
      sum.setNanoCpus(sum.getNanoCpus() + tasks * each.getNanoCpus())
          .setMemoryBytes(sum.getMemoryBytes() + tasks * each.getMemoryBytes());
    }
    return spec.build();
  }

  /// Returns a warning for each group of services that share volumes but can't run on one node.
  public List<String> warnings(String stack, StackDefinition definition) {
    var volumes = volumes(stack, definition);
    var seen = new HashSet<String>();
    var warnings = new ArrayList<String>();
    for (var service : definition.getServicesList()) {
      var name = service.getSpec().getName();
      if (seen.contains(name)) {
        continue;
      }
      var names = new TreeSet<String>();
      var nodes = VolumeClaimHolders.of(state);
      for (var sharer : volumes.group(name)) {
        names.add(sharer.service().getName());
        nodes.removeIf(Predicate.not(requirements(sharer.service())::constraintsHold));
        homes(sharer.service()).forEach(home -> nodes.removeIf(node -> !node.equals(home)));
      }
      seen.addAll(names);
      if (!names.isEmpty() && nodes.isEmpty()) {
        warnings.add(
            volumes.group(name).stream()
                    .anyMatch(use -> use.volume().startsWith(NamespaceAffinity.NAMESPACES))
                ? "services %s share namespaces or volumes, but their constraints or their data keep them from running on one node"
                    .formatted(String.join(", ", names))
                : "services %s share volumes, but their constraints or their data keep them from running on one node, and each node has its own volumes"
                    .formatted(String.join(", ", names)));
      }
    }
    return warnings;
  }

  private StackDefinition deploying(String name) {
    var stack = state.byName(Kinds.STACK, name);
    return stack != null && Stacks.isDeploying(stack)
        ? Stacks.definition(state, Stacks.latest(stack))
        : StackDefinition.getDefaultInstance();
  }

  /// The volumes of the stack's services, with those that `coming` has yet to create or change.
  private SharedVolumes volumes(String stack, StackDefinition coming) {
    var specs = new TreeMap<String, ServiceSpec>();
    coming.getServicesList().forEach(each -> specs.put(each.getSpec().getName(), each.getSpec()));
    // `--volume-roaming` also releases a task for which a deployment waits.
    Stacks.members(state, Kinds.SERVICE, stack)
        .forEach((name, service) ->
            specs.merge(
                name, service.getSpec(), (next, now) -> now.getVolumeRoaming() ? now : next));
    specs.replaceAll((_, spec) -> Shares.withoutReported(state, spec));
    members.put(stack, specs.values());
    return new SharedVolumes(NamespaceAffinity.withNamespaceVolumes(specs.values()));
  }

  /// The nodes that have the data of a service's replicas, by slot. The service need not exist.
  private Stream<Node> homes(ServiceSpec spec) {
    var service = Service.newBuilder().setSpec(spec).build();
    return new TreeMap<>(NodeRequirements.of(service).data(state, service).homes())
            .headMap(Math.clamp(SharedVolumes.tasks(spec), 1, VolumeLocator.SLOT_MAX), true)
            .values()
            .stream()
            .map(VolumeLocator.Home::node);
  }

  /// Returns the nodes of a service's tasks, including tasks that have not started or were just
  /// placed.
  private Stream<Node> places(SharedVolumes.Use sharer, ClusterOccupancy occupancy) {
    var spec = sharer.service();
    var service = state.serviceByName(spec.getName());
    if (service == null) {
      return Stream.empty();
    }
    return occupancy.copiesOf(service.getId()).keySet().stream()
        .sorted()
        .map(state::node)
        .filter(Objects::nonNull)
        // Namespaces hold no data, so their tasks leave a drained node one after the other.
        .filter(node ->
            !NodeRequirements.isDrained(node)
                || !sharer.volume().startsWith(NamespaceAffinity.NAMESPACES))
        .filter(requirements(spec)::constraintsHold);
  }

  private static NodeRequirements requirements(ServiceSpec spec) {
    return NodeRequirements.of(Service.newBuilder().setSpec(spec).build());
  }
}
