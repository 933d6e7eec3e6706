package dev.skein.manager.dashboard;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.query.RouteListing;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceCondition;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Load;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskStats;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The data for one response, as one caller may see it. Each part is computed at most once, on
/// first use. Owned by one thread.
final class ViewContext {
  final ReadScope scope;
  final ClusterState state;
  final Instant now;

  private final Observation seen;
  private final Supplier<List<Problem>> allProblems;
  private @Nullable List<Problem> problems;
  private @Nullable Map<String, List<Problem>> problemsByService;
  private final Map<String, ServiceCondition> standings = new HashMap<>();
  private final Map<String, Map<String, TaskStats>> tasksByNode = new HashMap<>();

  /// @param seen of the scope's state
  /// @param allProblems gives the list of problems, as an admin sees it
  ViewContext(ReadScope scope, Observation seen, Supplier<List<Problem>> allProblems) {
    this.scope = scope;
    this.state = scope.state();
    this.now = seen.now();
    this.seen = seen;
    this.allProblems = allProblems;
  }

  /// Returns the problems that the caller may see.
  List<Problem> problems() {
    if (problems == null) {
      problems = scope.shown(allProblems.get());
    }
    return problems;
  }

  RouteListing routes() {
    return new RouteListing(scope, seen.stats(), problems(), now);
  }

  List<Problem> problems(Service service) {
    if (problemsByService == null) {
      problemsByService = problems().stream().collect(Collectors.groupingBy(Problem::getService));
    }
    return problemsByService.getOrDefault(service.getSpec().getName(), List.of());
  }

  /// Returns the problem that keeps the service from serving as it should, the worst first.
  Optional<Problem> impairment(Service service) {
    return problems(service).stream()
        .filter(Problems::impairsService)
        .min(Comparator.comparingInt(each -> ConditionCounts.rank(each.getCondition())));
  }

  /// Returns the condition of the service's tasks, or of its problems if that is worse. A service
  /// whose route does not answer yet, or whose guest boots, is still changing.
  Condition condition(Service service) {
    var ofTasks = standing(service).condition;
    var isAwaited =
        ofTasks == Condition.CONDITION_HEALTHY
            && (!GuestSilence.booting(state, service).isEmpty()
                || (service.getSpec().getRoutesCount() > 0
                    && !RouteReplicas.of(state, service, now).starting().isEmpty()));
    var own = isAwaited ? Condition.CONDITION_CHANGING : ofTasks;
    return impairment(service)
        .map(Problem::getCondition)
        .filter(other -> ConditionCounts.rank(other) < ConditionCounts.rank(own))
        .orElse(own);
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
    return standings.computeIfAbsent(
        service.getId(), _ -> new ServiceCondition(state, service, now));
  }

  boolean isLost(Task task) {
    return SlotHistory.isLost(task, state);
  }

  /// Returns the node's name, or an empty string for no node.
  String nodeName(String id) {
    return NodeNames.ofId(state, id);
  }

  boolean leads(Node node) {
    return seen.leads(node);
  }

  boolean isUnreachable(Node node) {
    return seen.isUnreachable(node);
  }

  /// Prepares one of Skein's sentences about a service, a task or a stack for a response.
  String sentence(Message about, String text) {
    return ViewText.timeless(scope.sentence(about, text));
  }

  // ---- Loads, which are empty without a fresh report

  Optional<Load> load(Node node) {
    return Optional.ofNullable(NodeStates.isDown(node) ? null : seen.stats().get(node.getId()))
        .map(report -> load(report.getNode().getNanoCpus(), report.getNode().getMemoryBytes()));
  }

  Optional<Load> load(Stream<Task> tasks) {
    return tasks
        .filter(task -> TaskStates.isRunning(task) && !isLost(task))
        .map(task ->
            tasksByNode.computeIfAbsent(task.getNodeId(), this::reportedBy).get(task.getId()))
        .filter(Objects::nonNull)
        .map(usage -> load(usage.getNanoCpus(), usage.getMemoryBytes()))
        .reduce((a, b) ->
            load(a.getNanoCpus() + b.getNanoCpus(), a.getMemoryBytes() + b.getMemoryBytes()));
  }

  Optional<Load> load(List<Service> services) {
    return load(services.stream().flatMap(each -> state.tasksOfService(each.getId()).stream()));
  }

  private Map<String, TaskStats> reportedBy(String nodeId) {
    var tasks = new HashMap<String, TaskStats>();
    var report = seen.stats().getOrDefault(nodeId, NodeStats.getDefaultInstance());
    report.getTasksList().forEach(task -> tasks.put(task.getTaskId(), task));
    return tasks;
  }

  static Load load(long nanoCpus, long memoryBytes) {
    return Load.newBuilder().setNanoCpus(nanoCpus).setMemoryBytes(memoryBytes).build();
  }
}
