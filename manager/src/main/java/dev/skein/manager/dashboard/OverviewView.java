package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;

import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.query.RouteDiagnosis;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.query.VolumeProblems;
import dev.skein.manager.volume.state.RepositoryHealth;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.model.NodeStates;
import dev.skein.model.Times;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.NodeRow;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.Route;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/// Builds the dashboard's first screen. It counts everything, and explains only what it shows.
final class OverviewView {
  private static final int PROBLEMS_MAX = 20;
  private static final int ROLLOUTS_MAX = 10;
  private static final int NODES_MAX = 200;

  /// A lost node or manager comes before the many services that suffer from it.
  private static final Comparator<Found> WORST_FIRST =
      Comparator.comparing((Found found) -> !found.isCause)
          .thenComparingInt(found -> ConditionCounts.rank(found.condition))
          .thenComparing(Found::kind)
          .thenComparing(Found::name, ViewText::compare);

  private final ViewContext context;
  private final Overview.Builder overview = Overview.newBuilder();
  private final List<Found> problems = new ArrayList<>();
  private final List<Rollout> rollouts = new ArrayList<>();
  private final Set<String> deploying = new HashSet<>();

  private record Found(
      boolean isCause, String kind, String name, Condition condition, Supplier<String> text) {}

  private OverviewView(ViewContext context) {
    this.context = context;
  }

  static Overview of(ViewContext context, RecentEvents timeline) throws Rejection {
    return new OverviewView(context).answer().addAllEvents(timeline.all(context)).build();
  }

  static Problem problem(String kind, String name, Condition condition, String text) {
    return Problem.newBuilder()
        .setKind(kind)
        .setName(name)
        .setCondition(condition)
        .setText(ViewText.shortened(text))
        .build();
  }

  private Overview.Builder answer() throws Rejection {
    overview.setClusterName(ObjectLookup.cluster(context.state).getSpec().getName());
    nodes();
    stacks();
    services();
    backups();
    for (var each : problems.stream().sorted(WORST_FIRST).limit(PROBLEMS_MAX).toList()) {
      overview.addProblems(problem(each.kind, each.name, each.condition, each.text.get()));
    }
    rollouts.sort((a, b) -> Times.compare(b.getStartedAt(), a.getStartedAt()));
    overview.addAllRollouts(rollouts.stream().limit(ROLLOUTS_MAX).toList());
    return overview.setProblemCount(problems.size()).setRolloutCount(rollouts.size());
  }

  private void found(String kind, String name, Condition condition, String text) {
    problems.add(new Found(false, kind, name, condition, () -> text));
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
      var isLost = NodeStates.isDown(node) || row.getState().equals("unreachable");
      for (var each : views.problems(node)) {
        problems.add(new Found(isLost, "node", each.getName(), each.getCondition(), each::getText));
      }
      if (node.hasManagerStatus()) {
        managers++;
        reachable += context.isUnreachable(node) ? 0 : 1;
        if (context.leads(node)) {
          overview.setLeader(row.getName());
        }
      }
    }
    quorum(managers, reachable);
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

  private void quorum(int managers, int reachable) {
    var quorum = managers / 2 + 1;
    overview.setManagers(managers).setManagersReachable(reachable).setQuorum(quorum);
    if (reachable < managers && reachable <= quorum) {
      var text =
          reachable
              + " of "
              + managers
              + " managers answer, so the next failure loses the quorum."
              + " Bring back the others before you restart one.";
      problems.add(new Found(true, "cluster", "quorum", CONDITION_DEGRADED, () -> text));
    }
  }

  private void stacks() throws Rejection {
    var views = new StackSummaries(context);
    for (var stack : views.recorded().toList()) {
      var name = stack.getSpec().getName();
      var latest = Stacks.latest(stack);
      if (Stacks.isDeploying(stack)) {
        deploying.add(name);
        rollouts.add(views.rollout(stack));
      } else if (latest.getState() == DeploymentState.DEPLOYMENT_STATE_FAILED) {
        var why = context.sentence(stack, latest.getMessage());
        var text = "Revision " + latest.getNumber() + " failed: " + why + ".";
        found("stack", name, CONDITION_FAILING, text);
      }
    }
  }

  private void services() {
    var views = new ServiceViews(context);
    var conditions = new ConditionCounts();
    var routes = new ArrayList<Route>();
    for (var service : context.services().toList()) {
      var standing = context.standing(service);
      var name = service.getSpec().getName();
      conditions.add(standing.condition);
      overview.setRunningTasks(overview.getRunningTasks() + standing.running());
      overview.setWantedTasks(overview.getWantedTasks() + standing.wanted);
      if (ConditionCounts.isBad(standing.condition)) {
        problems.add(
            new Found(false, "service", name, standing.condition, () -> views.reason(standing)));
      }
      if ((UpdateStates.isRolling(service) || UpdateStates.isPaused(service))
          && !deploying.contains(ViewContext.stack(service))) {
        rollouts.add(views.rollout(standing));
      }
      routes.addAll(service.getSpec().getRoutesList());
    }
    overview.setServiceTally(conditions.tally());
    for (var problem : RouteDiagnosis.of(context.state, routes, context.now)) {
      var hasFailed = problem.health() == CertificateStatus.Health.FAILED;
      var condition = hasFailed ? CONDITION_FAILING : CONDITION_DEGRADED;
      found("route", "routes", condition, problem.text() + ".");
    }
  }

  /// Adds one problem for each service, however many of its volumes lack their backups.
  private void backups() {
    var words = new VolumeProblems(context.state, context.now);
    for (var each : RepositoryHealth.all(context.state, context.now)) {
      if (context.scope.isAdmin() && each.health().isBad()) {
        found("repository", each.name(), CONDITION_DEGRADED, each.problem());
      }
    }
    var named = new HashSet<String>();
    for (var volume : new VolumeBackupStates(context.state, context.now).bad()) {
      for (var name : volume.services()) {
        if (context.scope.sees(context.state.serviceByName(name)) && named.add(name)) {
          Supplier<String> text = () -> words.backup(volume, context.scope.isAdmin());
          problems.add(new Found(false, "service", name, CONDITION_DEGRADED, text));
        }
      }
    }
  }
}
