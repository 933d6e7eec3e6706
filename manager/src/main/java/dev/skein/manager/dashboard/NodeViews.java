package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRow;
import dev.skein.proto.v1.NodeRows;
import dev.skein.proto.v1.NodeView;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.ViewQuery;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Builds the views of nodes. Their tallies count only the tasks that the caller sees.
final class NodeViews {
  private final ViewContext context;
  private final Map<String, ConditionCounts> tasks = new HashMap<>();
  private final Map<String, List<Problem>> problems;

  NodeViews(ViewContext context) {
    this.context = context;
    this.problems =
        context.problems().stream()
            .filter(each -> each.getKind().equals("node"))
            .collect(Collectors.groupingBy(Problem::getName));
    for (var service : context.services().toList()) {
      for (var rated : context.standing(service).tasks) {
        tasks
            .computeIfAbsent(rated.task().getNodeId(), _ -> new ConditionCounts())
            .add(rated.condition());
      }
    }
  }

  NodeRows list(ViewQuery query) {
    var page = ResultPage.of(context.state.nodes().values().stream().map(this::entry), query);
    var rows =
        NodeRows.newBuilder().addAllRows(page.rows()).setTotal(page.total()).setTally(page.tally());
    context.state.nodes().values().stream()
        .filter(context::leads)
        .forEach(leader -> rows.setJoinAddress(leader.getManagerStatus().getAddr()));
    return rows.build();
  }

  private ResultPage.Entry<NodeRow> entry(Node node) {
    var row = row(node);
    var labels = node.getSpec().getLabelsMap().entrySet();
    return new ResultPage.Entry<>(
        row.getName(),
        row.getCondition(),
        node.getUpdatedAt(),
        () -> context.load(node),
        () ->
            Stream.concat(
                Stream.of(row.getAddress(), row.getRole(), row.getState()),
                labels.stream().map(label -> label.getKey() + "=" + label.getValue())),
        () -> row);
  }

  NodeView get(ViewQuery query, RecentEvents timeline) throws Rejection {
    var node = ObjectLookup.node(context.state, query.getRef());
    return NodeView.newBuilder()
        .setNode(row(node))
        .setSpecIndex(node.getSpecIndex())
        .putAllLabels(node.getSpec().getLabelsMap())
        .addAllFacts(SettingsText.of(context.scope.redacted(node)))
        .addAllProblems(problems(node))
        .addAllEvents(timeline.of(context, "node.id", node.getId()))
        .build();
  }

  NodeRow row(Node node) {
    var state = state(node);
    var condition =
        switch (state) {
          case "draining", "restarting", "unknown" -> CONDITION_CHANGING;
          case "drained", "down" -> CONDITION_IDLE;
          default -> CONDITION_HEALTHY;
        };
    var problems = problems(node);
    var resources = node.getDescription().getResources();
    var row =
        NodeRow.newBuilder()
            .setId(node.getId())
            .setName(NodeNames.of(node))
            .setRole(
                !node.hasManagerStatus() ? "worker" : context.leads(node) ? "leader" : "manager")
            .setCondition(problems.isEmpty() ? condition : problems.getFirst().getCondition())
            .setState(state)
            .setAvailability(node.getSpec().getAvailability())
            .setAddress(node.getStatus().getAddr())
            .setVersion(node.getDescription().getEngine().getEngineVersion())
            .setTasks(tasks.getOrDefault(node.getId(), new ConditionCounts()).tally())
            .setCapacity(ViewContext.load(resources.getNanoCpus(), resources.getMemoryBytes()));
    context.load(node).ifPresent(row::setLoad);
    return row.build();
  }

  private String state(Node node) {
    if (NodeStates.isDown(node)) {
      return "down";
    }
    if (NodeStates.isRestarting(node)) {
      return "restarting";
    }
    if (node.hasManagerStatus() && context.isUnreachable(node)) {
      return "unreachable";
    }
    if (!NodeStates.isReady(node)) {
      return "unknown";
    }
    if (NodeRequirements.isDrained(node)) {
      var left = context.state.tasksOfNode(node.getId()).stream();
      return left.anyMatch(task -> SlotHistory.mayStillRun(task, context.state))
          ? "draining"
          : "drained";
    }
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE
        ? "paused"
        : "ready";
  }

  /// Returns a node's problems, worst first. A node may have the host name of one that it replaces.
  private List<Problem> problems(Node node) {
    return problems.getOrDefault(NodeNames.of(node), List.of()).stream()
        .filter(it -> NodeStates.isDown(node) || it.getType() != ProblemType.PROBLEM_TYPE_NODE_DOWN)
        .sorted(Comparator.comparingInt(it -> ConditionCounts.rank(it.getCondition())))
        .toList();
  }
}
