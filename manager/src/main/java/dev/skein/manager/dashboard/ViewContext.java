package dev.skein.manager.dashboard;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.NodeStates;
import dev.skein.model.TaskStates;
import dev.skein.proto.v1.Load;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskStats;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.PeerStatus;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// The data for one response, as one caller may see it. Each part is computed at most once, on
/// first use. Owned by one thread.
final class ViewContext {
  final ReadScope scope;
  final ClusterState state;
  final Instant now;

  private final Map<String, NodeStats> stats;
  private final List<PeerStatus> peers;
  private final Set<String> liveNodes = new HashSet<>();
  private final Map<String, ServiceCondition> standings = new HashMap<>();
  private final Map<String, Map<String, TaskStats>> tasksByNode = new HashMap<>();

  /// @param stats the nodes' fresh reports, by node id
  ViewContext(ReadScope scope, Map<String, NodeStats> stats, List<PeerStatus> peers, Instant now) {
    this.scope = scope;
    this.state = scope.state();
    this.stats = stats;
    this.peers = peers;
    this.now = now;
    for (var node : state.nodes().values()) {
      if (!NodeStates.isDown(node)) {
        liveNodes.add(node.getId());
      }
    }
  }

  /// Returns the services, without those that are being removed.
  Stream<Service> services() {
    return state.services().values().stream()
        .filter(service -> !service.getPendingDelete() && (scope.seesAll() || scope.sees(service)));
  }

  /// Returns the services, limited to the query's stack and service if it names them.
  Stream<Service> services(ViewQuery query) throws Rejection {
    var named =
        query.getService().isEmpty()
            ? services()
            : Stream.of(ObjectLookup.service(scope, query.getService()));
    return named.filter(each -> query.getStack().isEmpty() || stack(each).equals(query.getStack()));
  }

  static String stack(Service service) {
    return Stacks.owner(Kinds.SERVICE, service);
  }

  ServiceCondition standing(Service service) {
    return standings.computeIfAbsent(service.getId(), _ -> new ServiceCondition(this, service));
  }

  /// As [SlotHistory#isLost], without a search in the state for each task.
  boolean isLost(Task task) {
    return !task.getNodeId().isEmpty() && !liveNodes.contains(task.getNodeId());
  }

  /// Returns the node's name, or an empty string for no node.
  String nodeName(String id) {
    var node = state.node(id);
    return node == null ? id : NodeNames.of(node);
  }

  boolean leads(Node node) {
    return peers(node).anyMatch(PeerStatus::leader);
  }

  boolean isUnreachable(Node node) {
    return peers(node).anyMatch(peer -> Boolean.FALSE.equals(peer.reachable()));
  }

  private Stream<PeerStatus> peers(Node node) {
    var raftId = node.getManagerStatus().getRaftId();
    return peers.stream().filter(peer -> peer.member().id().equals(raftId));
  }

  /// Prepares one of Skein's sentences about a service, a task or a stack for a response.
  String sentence(Message about, String text) {
    return ViewText.timeless(scope.sentence(about, text));
  }

  // ---- Loads, which are empty without a fresh report

  Optional<Load> load(Node node) {
    return Optional.ofNullable(NodeStates.isDown(node) ? null : stats.get(node.getId()))
        .map(report -> load(report.getNode().getNanoCpus(), report.getNode().getMemoryBytes()));
  }

  Optional<Load> load(Stream<Task> tasks) {
    return tasks
        .filter(task -> TaskStates.isRunning(task) && !isLost(task))
        .map(
            task ->
                tasksByNode.computeIfAbsent(task.getNodeId(), this::reportedBy).get(task.getId()))
        .filter(Objects::nonNull)
        .map(usage -> load(usage.getNanoCpus(), usage.getMemoryBytes()))
        .reduce(
            (a, b) ->
                load(a.getNanoCpus() + b.getNanoCpus(), a.getMemoryBytes() + b.getMemoryBytes()));
  }

  Optional<Load> load(List<Service> services) {
    return load(services.stream().flatMap(each -> state.tasksOfService(each.getId()).stream()));
  }

  private Map<String, TaskStats> reportedBy(String nodeId) {
    var tasks = new HashMap<String, TaskStats>();
    var report = stats.getOrDefault(nodeId, NodeStats.getDefaultInstance());
    report.getTasksList().forEach(task -> tasks.put(task.getTaskId(), task));
    return tasks;
  }

  static Load load(long nanoCpus, long memoryBytes) {
    return Load.newBuilder().setNanoCpus(nanoCpus).setMemoryBytes(memoryBytes).build();
  }
}
