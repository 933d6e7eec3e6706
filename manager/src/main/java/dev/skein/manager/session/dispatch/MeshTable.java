package dev.skein.manager.session.dispatch;

import static java.util.stream.Collectors.toSet;

import dev.skein.common.time.Times;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.manager.service.replica.UnattendedReplicas;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.session.feed.TableHistory;
import dev.skein.manager.session.network.LostTasks;
import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.access.ApiToken;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Ports;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RouteTarget;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TableVersion;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The routing mesh's table: the endpoints of each service that has routes, or publishes ports in
/// ingress mode.
///
/// An endpoint is a RUNNING task on a node that is not down. It is draining if the task is
/// unhealthy or no longer wanted, else ready. A task whose name server is in a restarting daemon is
/// draining too, unless its service has no other. [Unattended replicas][UnattendedReplicas] are
/// endpoints of a service that has nothing else. [Lost tasks][LostTasks] that may return are listed
/// apart, and keep their connections. The table follows from the replicated state, so a new
/// leader's equals the old one's. Not thread-safe.
final class MeshTable {

  /// Pause after a broadcast, in nanoseconds per endpoint and session: 3 microseconds for three
  /// replicas on five nodes. Without it, a service of 10,000 replicas that starts on 1,000 nodes
  /// would make every node rebuild its mesh at every commit.
  static final long PACE_NANOS = 200;

  /// Serialized bytes after which endpoints go into the next message: half a node's message limit.
  static final int PART_BYTES_MAX = ManagerChannels.MESSAGE_BYTES_MAX / 2;

  /// The most lost endpoints of a service. Every message about the service repeats them.
  static final int LOST_ENDPOINTS_MAX = 256;

  /// Stands for the service of the routes that are held closed. No service can have this id.
  private static final String HELD = "(deployment)";

  /// In the history, the id of all of a service but its endpoints.
  private static final String SETTINGS = "";

  private final TreeMap<String, MeshService> services = new TreeMap<>();
  private final TableHistory history = new TableHistory("mesh");
  private final Set<String> dirty = new TreeSet<>();
  // The services that have changed since the last broadcast, with the tasks whose endpoints have.
  private final Map<String, Set<String>> unsent = new TreeMap<>();
  private Instant quietUntil = Instant.EPOCH;
  // Shared by all sessions that open before the table changes.
  private @Nullable List<MeshUpdate> complete;

  MeshTable(ClusterState state) {
    reset(state);
  }

  /// Rebuilds the table from a state and marks the differences as unsent.
  void reset(ClusterState state) {
    dirty.addAll(services.keySet());
    state.services().keys().forEach(dirty::add);
    dirty.add(Routes.API_SERVICE);
    dirty.add(HELD);
    refresh(state);
  }

  /// Updates the services that a commit affects.
  void committed(Commit commit) {
    for (var change : commit.changes()) {
      if (change.is(Kinds.CLUSTER) || change.is(Kinds.NODE)) {
        dirty.add(Routes.API_SERVICE);
      }
      if (change.of(Kinds.CLUSTER) instanceof ObjectChange<Cluster>(_, var was, var is)
          && was != null
          && is != null
          && FirewallExceptions.areRecorded(was) != FirewallExceptions.areRecorded(is)) {
        dirty.addAll(services.keySet());
      }
      if (change.is(Kinds.STACK)
          || change.is(Kinds.CLUSTER)
          || (change.is(Kinds.SERVICE) && services.containsKey(HELD))) {
        dirty.add(HELD);
      }
      var task = change.of(Kinds.TASK);
      if (task != null) {
        if (runs(task.before()) || runs(task.after()) || hasLostEndpoints(task.object())) {
          dirty.add(task.object().getServiceId());
        }
      } else if (change.is(Kinds.SERVICE)) {
        dirty.add(change.id());
      } else if (change.of(Kinds.NODE) instanceof ObjectChange<Node>(_, var before, var after)
          && (after == null
              || !reach(before).equals(reach(after))
              || restarts(before) != restarts(after)
              || hostAnswers(before) != hostAnswers(after))) {
        for (var there : commit.after().tasksOfNode(change.id())) {
          if (runs(there)) {
            dirty.add(there.getServiceId());
          }
        }
      }
    }
    refresh(commit.after());
  }

  private static boolean runs(@Nullable Task task) {
    return task != null && TaskStates.isRunning(task);
  }

  /// Their fate depends on successors that don't run yet.
  private boolean hasLostEndpoints(Task task) {
    var service = services.get(task.getServiceId());
    return service != null && service.getLostEndpointsCount() > 0;
  }

  private static boolean isVisible(Task task) {
    return runs(task)
        && !TaskStates.standsBy(task)
        && !task.getVolumesMoved()
        && !task.getLeaseWithheld();
  }

  private static boolean hostAnswers(@Nullable Node node) {
    return node != null && NodeStates.hostAnswers(node);
  }

  private static boolean restarts(@Nullable Node node) {
    return node != null && NodeStates.isRestarting(node);
  }

  /// Whether the task has a network namespace, in which the daemon answers for names.
  private static boolean needsDaemon(Task task) {
    return task.getAttachmentsCount() > 0
        || task.getStatus().getPortsList().stream().anyMatch(port -> !port.getTaskAddr().isEmpty());
  }

  /// Whether the task's node has given it up and is stopping it.
  static boolean isUnhealthy(TaskStatus status) {
    return status.getHealth().getStatus() == HealthState.HEALTH_STATE_UNHEALTHY;
  }

  /// The node's address; empty when it is down or removed.
  private static String reach(@Nullable Node node) {
    return node == null || NodeStates.isDown(node) ? "" : node.getStatus().getAddr();
  }

  private void refresh(ClusterState state) {
    for (var id : dirty) {
      var service = state.service(id);
      var next = service == null ? null : service(state, service);
      if (id.equals(Routes.API_SERVICE)) {
        next = managers(state);
      } else if (id.equals(HELD)) {
        next = held(state);
      }
      var before = next == null ? services.remove(id) : services.put(id, next);
      if (next == null ? before != null : !next.equals(before)) {
        history.record(id, SETTINGS, settings(before), settings(next));
        unsent
            .computeIfAbsent(id, _ -> new TreeSet<>())
            .addAll(history.recordAll(id, endpoints(before), endpoints(next)));
        complete = null;
      }
    }
    dirty.clear();
    history.checkpoint();
  }

  private static @Nullable MeshService settings(@Nullable MeshService service) {
    return service == null ? null : service.toBuilder().clearEndpoints().build();
  }

  private static Map<String, MeshEndpoint> endpoints(@Nullable MeshService service) {
    var byTask = new HashMap<String, MeshEndpoint>();
    if (service != null) {
      service.getEndpointsList().forEach(each -> byTask.put(each.getTaskId(), each));
    }
    return byTask;
  }

  private static @Nullable MeshService held(ClusterState state) {
    var mesh = MeshService.newBuilder().setServiceId(HELD).setServiceName(HELD);
    ClusterRoutes.held(state).forEach(route -> mesh.addRoutes(Routes.closed(route)));
    return mesh.getRoutesCount() == 0 ? null : mesh.build();
  }

  /// The API's route, whose endpoints are the managers. Tokens pass the nodes only inside TLS.
  private static @Nullable MeshService managers(ClusterState state) {
    var routes = RouteReferences.of(state.cluster());
    if (routes.isEmpty()) {
      return null;
    }
    var route = routes.getFirst().toBuilder().setTls(RouteTls.ROUTE_TLS_PASSTHROUGH);
    var port = route.getTargetPort();
    var mesh = MeshService.newBuilder().setServiceId(Routes.API_SERVICE).addRoutes(route);
    mesh.addRoutes(route.setHost(ApiToken.SERVER_NAME));
    for (var manager : state.managers()) {
      if (!reach(manager).isEmpty() && !restarts(manager)) {
        mesh.addEndpointsBuilder()
            .setTaskId(manager.getId())
            .setAddr(reach(manager))
            .addPorts(PortConfig.newBuilder().setTargetPort(port).setPublishedPort(port));
      }
    }
    return mesh.setServiceName(Routes.API_SERVICE).build();
  }

  private static @Nullable MeshService service(ClusterState state, Service service) {
    var mesh = MeshService.newBuilder().setServiceId(service.getId());
    for (var port : service.getEndpoint().getPortsList()) {
      if (port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST && port.getPublishedPort() != 0) {
        mesh.addPorts(port);
      }
    }
    var spec = service.getSpec();
    if (!service.getPendingDelete()) {
      mesh.addAllRoutes(spec.getRoutesList());
      var seen = new HashSet<RouteTarget>();
      spec.getRoutesList().stream()
          .filter(route -> !route.hasRedirect())
          .map(Routes::target)
          .filter(target -> seen.add(target.toBuilder().clearHost().build()))
          .forEach(mesh::addRouteTargets);
    }
    // The ports of removed routes stay, for the requests that are under way.
    var targets = new LinkedHashSet<>(spec.getEndpointSpec().getRoutePortsList());
    spec.getRoutesList().forEach(route -> targets.add(route.getTargetPort()));
    if (mesh.getPortsCount() == 0 && targets.isEmpty()) {
      return null;
    }
    // A redirect has no port.
    targets.remove(0);
    var wanted = new ArrayList<>(mesh.getPortsList());
    targets.forEach(target -> wanted.add(RoutePorts.of(target)));
    var formerTargets = new HashMap<Long, Map<Integer, Integer>>();
    for (var revision : service.getRevisionsList()) {
      formerTargets.put(revision.getVersion(), RoutePorts.formerTargets(service, revision));
    }
    mesh.setServiceName(service.getSpec().getName());
    if (mesh.getRoutesCount() > 0) {
      mesh.setStack(Stacks.owner(spec));
    }
    var firewall = HostFirewalls.policy(state.cluster(), spec);
    if (firewall != null && mesh.getPortsCount() > 0) {
      mesh.setHostFirewall(firewall);
    }
    mesh.setAdvertisedOnly(OldDefaults.isFromFirstRelease(state.cluster(), service));
    if (Defaults.scalesToZero(service.getSpec()) && !service.getStopped()) {
      mesh.setHoldTime(Times.proto(Defaults.AUTOSCALE_HOLD));
    }
    addEndpoints(
        state,
        mesh,
        task ->
            published(
                wanted,
                withFormerPorts(
                    task, formerTargets.getOrDefault(task.getSpecVersion(), Map.of()))));
    return mesh.build();
  }

  private static void addEndpoints(
      ClusterState state, MeshService.Builder mesh, Function<Task, List<PortConfig>> ports) {
    var ready = new HashSet<String>();
    var impaired = new HashSet<String>();
    var unattended = new ArrayList<Task>();
    var lost = new ArrayList<Task>();
    for (var task : state.tasksOfService(mesh.getServiceId())) {
      var node = state.node(task.getNodeId());
      if (isVisible(task) && !reach(node).isEmpty()) {
        var isReady = TaskStates.wantsToRun(task) && !isUnhealthy(task.getStatus());
        mesh.addEndpoints(endpoint(state, mesh, task, ports).setDraining(!isReady));
        if (isReady) {
          ready.add(task.getId());
        }
        if (restarts(node) && needsDaemon(task)) {
          impaired.add(task.getId());
        }
      } else if (UnattendedReplicas.isUnattended(state, task)) {
        unattended.add(task);
      } else if (runs(task) && LostTasks.mayReturn(state, task)) {
        lost.add(task);
      }
    }
    if (!impaired.isEmpty() && !impaired.containsAll(ready)) {
      mesh.getEndpointsBuilderList().stream()
          .filter(each -> impaired.contains(each.getTaskId()))
          .forEach(each -> each.setDraining(true));
    }
    // Beside their own successors they stay as draining, so that their requests can end.
    if (unattended.stream().map(Task::getStandbyFor).collect(toSet()).containsAll(ready)) {
      for (var task : unattended) {
        mesh.addEndpoints(endpoint(state, mesh, task, ports).setDraining(!ready.isEmpty()));
      }
    } else {
      lost.addAll(unattended);
    }
    // Clients don't wait for a node without a limit if another replica can serve them.
    lost.stream()
        .filter(task -> ready.isEmpty() || !LostTasks.isIrreplaceable(state, task))
        .limit(LOST_ENDPOINTS_MAX)
        .forEach(task -> mesh.addLostEndpoints(endpoint(state, mesh, task, ports)));
  }

  private static MeshEndpoint.Builder endpoint(
      ClusterState state,
      MeshService.Builder service,
      Task task,
      Function<Task, List<PortConfig>> ports) {
    return MeshEndpoint.newBuilder()
        .setTaskId(task.getId())
        .setCommit(service.getRoutesCount() == 0 ? "" : Commits.of(state, task))
        .setAddr(Objects.requireNonNull(state.node(task.getNodeId())).getStatus().getAddr())
        .addAllPorts(ports.apply(task));
  }

  /// The task's ports. One that lacks the new target port of a route serves it on the former one.
  private static List<PortConfig> withFormerPorts(Task task, Map<Integer, Integer> formerTargets) {
    var own = task.getStatus().getPortsList();
    var ports = new ArrayList<>(own);
    formerTargets.forEach((target, former) -> {
      for (var port : published(List.of(RoutePorts.of(former)), own)) {
        // With its own address, the task would be asked at the new port.
        ports.add(port.toBuilder().setTargetPort(target).clearTaskAddr().build());
      }
    });
    return ports;
  }

  /// Only the task's ports behind published ones and routes: its node may tell many others, and the
  /// table goes to every node.
  private static List<PortConfig> published(List<PortConfig> published, List<PortConfig> told) {
    return published.stream()
        .flatMap(port -> told.stream().filter(each -> isBehind(each, port)).limit(1))
        .distinct()
        .toList();
  }

  private static boolean isBehind(PortConfig port, PortConfig published) {
    return port.getTargetPort() == published.getTargetPort()
        && Ports.protocol(port) == Ports.protocol(published)
        // Other nodes can't reach such a port.
        && !(ServicePorts.isHostMode(port) && !port.getHostAddr().isEmpty());
  }

  /// The update for a node that serves no routes.
  static MeshUpdate withoutRoutes(MeshUpdate update) {
    if (update.getServicesList().stream().allMatch(service -> service.getRoutesCount() == 0)) {
      return update;
    }
    var plain = update.toBuilder();
    plain.getServicesBuilderList().forEach(MeshService.Builder::clearRoutes);
    return plain.build();
  }

  /// Whether the task is an endpoint, ready or draining.
  boolean contains(ClusterState state, Task task) {
    return isVisible(task)
        && services.containsKey(task.getServiceId())
        && !reach(state.node(task.getNodeId())).isEmpty();
  }

  /// The version of a node's table after any update that is sent now.
  TableVersion version(boolean hasRoutes) {
    return history.version(hasRoutes ? 1 : 0);
  }

  /// What a node with this version lacks, which is everything if the version is unknown.
  List<MeshUpdate> since(TableVersion known, boolean hasRoutes) {
    var missed = history.changesSince(known, hasRoutes ? 1 : 0);
    return missed == null ? complete() : update(missed);
  }

  /// The whole table.
  List<MeshUpdate> complete() {
    var built = complete;
    if (built == null) {
      built =
          parts(
              MeshUpdate.newBuilder().setComplete(true).addAllServices(services.values()).build());
      complete = built;
    }
    return built;
  }

  /// Splits an update into messages.
  private static List<MeshUpdate> parts(MeshUpdate update) {
    if (update.getSerializedSize() <= PART_BYTES_MAX) {
      return List.of(update);
    }
    var parts = new ArrayList<MeshUpdate>();
    var part = update.toBuilder().clearServices();
    var bytes = 0;
    for (var service : update.getServicesList()) {
      var head = service.toBuilder().clearEndpoints().build();
      var endpoints = service.getEndpointsList();
      var from = 0;
      do {
        if (bytes >= PART_BYTES_MAX) {
          parts.add(part.setMore(true).build());
          part = MeshUpdate.newBuilder();
          bytes = 0;
        }
        bytes += head.getSerializedSize();
        var to = from;
        while (to < endpoints.size() && bytes < PART_BYTES_MAX) {
          bytes += endpoints.get(to++).getSerializedSize();
        }
        part.addServices(head.toBuilder().addAllEndpoints(endpoints.subList(from, to)));
        from = to;
      } while (from < endpoints.size());
    }
    parts.add(part.build());
    return parts;
  }

  /// The changes since the last broadcast, in parts; null when none are to be sent now.
  @Nullable List<MeshUpdate> changed(int sessions, Instant now) {
    if (unsent.isEmpty() || now.isBefore(quietUntil)) {
      return null;
    }
    var endpoints =
        unsent.keySet().stream()
            .map(id -> services.getOrDefault(id, MeshService.getDefaultInstance()))
            .mapToLong(service -> service.getEndpointsCount() + service.getRoutesCount())
            .sum();
    quietUntil = now.plus(Duration.ofNanos(endpoints * sessions * PACE_NANOS));
    var broadcast = update(unsent);
    unsent.clear();
    return broadcast;
  }

  /// @param changes the ids of the changed endpoints of each changed service
  private List<MeshUpdate> update(Map<String, Set<String>> changes) {
    var update = MeshUpdate.newBuilder();
    changes.forEach((id, changed) -> {
      var service = services.get(id);
      if (service == null) {
        update.addRemoved(id);
      } else {
        update.addServices(partial(service, changed));
      }
    });
    return parts(update.build());
  }

  /// Has every task that has changed at any time since the last broadcast, so it is also right for
  /// a session that has opened meanwhile.
  private static MeshService partial(MeshService service, Set<String> changed) {
    if (changed.size() >= service.getEndpointsCount()) {
      return service;
    }
    var partial = service.toBuilder().setPartial(true).clearEndpoints();
    var removed = new TreeSet<>(changed);
    removed.remove(SETTINGS);
    for (var endpoint : service.getEndpointsList()) {
      if (removed.remove(endpoint.getTaskId())) {
        partial.addEndpoints(endpoint);
      }
    }
    return partial.addAllRemovedEndpoints(removed).build();
  }

  /// When the next broadcast is due, or null.
  @Nullable Instant wakeAt() {
    return unsent.isEmpty() ? null : quietUntil;
  }
}
