package dev.skein.manager.dashboard;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.NodeRow;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.Rollout;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Builds the dashboard's first screen. It counts everything, and explains only what it shows.
final class OverviewView {
  static final int PROBLEMS_MAX = 20;
  private static final int ROLLOUTS_MAX = 10;
  private static final int NODES_MAX = 200;

  private final ViewContext context;
  private final Overview.Builder overview = Overview.newBuilder();
  private final List<Rollout> rollouts = new ArrayList<>();
  private final Set<String> deploying = new HashSet<>();

  private OverviewView(ViewContext context) {
    this.context = context;
  }

  static Overview of(ViewContext context, RecentEvents timeline) throws Rejection {
    return new OverviewView(context).answer().addAllEvents(timeline.all(context)).build();
  }

  private Overview.Builder answer() throws Rejection {
    overview.setClusterName(ObjectLookup.cluster(context.state).getSpec().getName());
    nodes();
    stacks();
    services();
    var problems = context.problems();
    overview.addAllProblems(problems.stream().limit(PROBLEMS_MAX).toList());
    rollouts.sort((a, b) -> Times.compare(b.getStartedAt(), a.getStartedAt()));
    overview.addAllRollouts(rollouts.stream().limit(ROLLOUTS_MAX).toList());
    return overview.setProblemCount(problems.size()).setRolloutCount(rollouts.size());
  }

  private void nodes() {
    var views = new NodeViews(context);
    var conditions = new ConditionCounts();
    var rows = new ArrayList<NodeRow>();
    var managers = 0;
    var reachable = 0;
    for (var node : context.state.nodes().values()) {
      var row = views.row(node);
      rows.add(row);
      conditions.add(row.getCondition());
      if (node.hasManagerStatus()) {
        managers++;
        reachable += context.isUnreachable(node) ? 0 : 1;
        if (context.leads(node)) {
          overview.setLeader(row.getName());
        }
      }
    }
    overview.setManagers(managers).setManagersReachable(reachable).setQuorum(managers / 2 + 1);
    Comparator<NodeRow> order =
        Comparator.comparing((NodeRow row) -> row.getRole().equals("worker"))
            .thenComparing(NodeRow::getName, ViewText::compare);
    if (rows.size() > NODES_MAX) {
      rows.sort(
          Comparator.comparingInt((NodeRow row) -> ConditionCounts.rank(row.getCondition()))
              .thenComparing(order));
    }
    overview
        .setNodeTally(conditions.tally())
        .addAllNodes(rows.stream().limit(NODES_MAX).sorted(order).toList());
  }

  private void stacks() throws Rejection {
    var views = new StackSummaries(context);
    for (var stack : views.recorded().toList()) {
      if (Stacks.isDeploying(stack)) {
        deploying.add(stack.getSpec().getName());
        rollouts.add(views.rollout(stack));
      }
    }
  }

  private void services() {
    var views = new ServiceViews(context);
    var conditions = new ConditionCounts();
    for (var service : context.services().toList()) {
      var standing = context.standing(service);
      conditions.add(context.condition(service));
      overview.setRunningTasks(overview.getRunningTasks() + standing.running());
      overview.setWantedTasks(overview.getWantedTasks() + standing.wanted);
      if ((UpdateStates.isRolling(service) || UpdateStates.isPaused(service))
          && !deploying.contains(ViewContext.stack(service))) {
        rollouts.add(views.rollout(standing));
      }
    }
    overview.setServiceTally(conditions.tally());
  }
}
