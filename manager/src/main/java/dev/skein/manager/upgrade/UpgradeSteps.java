package dev.skein.manager.upgrade;

import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_FAILED;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_KEPT;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_PREPARED;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_UNSPECIFIED;
import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_COMPLETED;
import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_PREPARING;
import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_ROLLING;
import static dev.skein.proto.v1.UpgradeState.UPGRADE_STATE_STOPPED;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_DONE;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_FAILED;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_KEEPING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_REVERTING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_WAITING;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.UpgradeReport;
import dev.skein.proto.v1.UpgradeStep;
import dev.skein.proto.v1.UpgradeStepState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Decides how a running upgrade goes on. Pure.
///
/// @param reachable Raft ids of the managers that answer the leader, its own included
/// @param reports the last report on this upgrade, by node id
/// @param waited time since a step changed or this leader began
/// @param steady time since anything in the upgrade changed, its message included
record UpgradeSteps(
    ClusterState state,
    String leaderId,
    Set<String> reachable,
    Map<String, UpgradeReport> reports,
    Duration waited,
    Duration steady) {
  private static final int REFUSALS_SHOWN = 50;

  /// A silent node is given up after this many trial periods: to install, to try and to roll back.
  private static final int TRIALS_MAX = 3;

  /// Returns the upgrade as it should be now.
  Upgrade next() {
    var step = Upgrades.unsettled(upgrade());
    if (step != null) {
      return settle(step).build();
    }
    if (upgrade().getStopping()) {
      return stopped("Stopped on request.").build();
    }
    return (upgrade().getState() == UPGRADE_STATE_PREPARING ? prepare() : beginStep()).build();
  }

  private Upgrade.Builder prepare() {
    var next = upgrade().toBuilder().clearSteps();
    var refusals = new TreeSet<String>();
    var silent = 0;
    for (var node : waiting()) {
      var report = report(node);
      if (report.getStage() == UPGRADE_STAGE_UNSPECIFIED && !NodeStates.isDown(node)) {
        silent++;
      }
      refusal(node, report)
          .ifPresent(why -> refusals.add("\n  " + NodeNames.of(node) + ": " + why));
      var done = report.getVersion().equals(Upgrades.version(node));
      next.addStepsBuilder()
          .setNodeId(node.getId())
          .setVersion(report.getVersion())
          .setState(done ? UPGRADE_STEP_STATE_DONE : UPGRADE_STEP_STATE_WAITING);
    }
    if (silent > 0 && !isOverdue()) {
      return upgrade().toBuilder();
    }
    if (!refusals.isEmpty()) {
      return stopped(
          "Nothing was changed, because %d of %d nodes cannot take part (choose others with --node):%s"
              .formatted(
                  refusals.size(),
                  next.getStepsCount(),
                  refusals.stream().limit(REFUSALS_SHOWN).collect(Collectors.joining())));
    }
    if (!next.getDigest().isEmpty()) {
      // Prefer the version that a manager reports.
      waiting().stream()
          .max(order(leaderId))
          .ifPresent(node -> next.setVersion(report(node).getVersion()));
    }
    return next.setState(UPGRADE_STATE_ROLLING);
  }

  private Optional<String> refusal(Node node, UpgradeReport report) {
    var level = FeatureLevels.level(state.cluster());
    if (report.getStage() == UPGRADE_STAGE_FAILED) {
      return Optional.of(report.getProblem());
    }
    if (report.getStage() != UPGRADE_STAGE_PREPARED) {
      return Optional.of(
          NodeStates.isReady(node) ? "it did not prepare within --timeout" : "it is not ready");
    }
    if (report.getFeatureLevel() > level + 1) {
      return Optional.of(
          ("%s skips a release: it has feature level %d, and the cluster %d. Upgrade all nodes one"
                  + " release at a time")
              .formatted(report.getVersion(), report.getFeatureLevel(), level));
    }
    return report.getFeatureLevel() >= level
        ? Optional.empty()
        : Optional.of(
            "%s has feature level %d, and the cluster has risen to %d"
                .formatted(report.getVersion(), report.getFeatureLevel(), level));
  }

  private Upgrade.Builder beginStep() {
    var node = waiting().stream().min(order(leaderId)).orElse(null);
    if (node == null) {
      var versions =
          upgrade().getStepsList().stream().map(UpgradeStep::getVersion).distinct().toList();
      var done =
          upgrade().getStepsList().stream()
              .filter(step -> step.getState() == UPGRADE_STEP_STATE_DONE)
              .count();
      return stopped(
              "Done: %d of %d nodes brought to %s."
                  .formatted(done, state.nodes().size(), String.join(", ", versions)))
          .setState(UPGRADE_STATE_COMPLETED);
    }
    var health = new UpgradeHealth(state, reachable, node);
    var obstacle = health.obstacle();
    if (obstacle.isPresent()) {
      return isOverdue()
          ? stopped("Stopped before %s: %s.".formatted(NodeNames.of(node), obstacle.get()))
          : saying(node, "waiting: " + obstacle.get());
    }
    var locks =
        node.hasManagerStatus()
            && !Objects.requireNonNull(state.cluster()).getUnlockKey().isEmpty();
    var next =
        saying(
            node,
            locks
                ? "installing; run 'skein swarm unlock' there once it has restarted"
                : "installing");
    return with(next, node, UPGRADE_STEP_STATE_INSTALLING).setBaseline(health.baseline());
  }

  /// Orders the nodes: workers, then managers, then the leader.
  static Comparator<Node> order(String leaderId) {
    return Comparator.comparing((Node node) -> node.getId().equals(leaderId))
        .thenComparing(Node::hasManagerStatus)
        .thenComparing(NodeNames::of);
  }

  private Upgrade.Builder settle(UpgradeStep step) {
    var node = state.node(step.getNodeId());
    if (node == null) {
      return stopped(
          "Stopped: node %s was removed during its upgrade.".formatted(step.getNodeId()));
    }
    var report = report(node);
    // Wait until the stored description shows the reported version: the feature level depends on
    // it.
    var present = NodeStates.isReady(node) && report.getRunning().equals(Upgrades.version(node));
    if (present && report.getStage() == UPGRADE_STAGE_FAILED) {
      var seen = upgrade().getRegression().isEmpty() ? "" : upgrade().getRegression() + "; ";
      var message =
          "Stopped at %s: %s%s. It runs %s."
              .formatted(NodeNames.of(node), seen, report.getProblem(), report.getRunning());
      return with(stopped(message), node, UPGRADE_STEP_STATE_FAILED);
    }
    if (present
        && report.getStage() == UPGRADE_STAGE_KEPT
        && step.getState() == UPGRADE_STEP_STATE_KEEPING) {
      return with(saying(node, "done"), node, UPGRADE_STEP_STATE_DONE);
    }
    if (waited.compareTo(Upgrades.trial(upgrade()).multipliedBy(TRIALS_MAX)) > 0) {
      return stopped(
          "Stopped at %s: it neither finished nor came back with its former version. See its daemon's log."
              .formatted(NodeNames.of(node)));
    }
    if (step.getState() != UPGRADE_STEP_STATE_INSTALLING
        || !report.getRunning().equals(step.getVersion())) {
      return upgrade().toBuilder();
    }
    return present ? judge(node) : saying(node, "waiting for its daemon");
  }

  /// An unhealthy node needs no verdict: it rolls back by itself at the timeout.
  private Upgrade.Builder judge(Node node) {
    var health = new UpgradeHealth(state, reachable, node);
    var lost = health.lostTask(upgrade().getBaseline());
    if (lost.isPresent()) {
      return with(saying(node, "going back"), node, UPGRADE_STEP_STATE_REVERTING)
          .setRegression(lost.get());
    }
    var worse = health.regression(upgrade().getBaseline());
    if (worse.isPresent()) {
      return saying(node, "waiting: " + worse.get()).setRegression(worse.get());
    }
    var next =
        saying(node, "runs %s, watching".formatted(Upgrades.version(node))).clearRegression();
    var proven =
        next.getMessage().equals(upgrade().getMessage())
            && steady.compareTo(Times.duration(next.getMonitor())) >= 0;
    return proven ? with(next, node, UPGRADE_STEP_STATE_KEEPING) : next;
  }

  private Upgrade upgrade() {
    return Upgrades.of(state);
  }

  private List<Node> waiting() {
    return upgrade().getStepsList().stream()
        .filter(step -> step.getState() == UPGRADE_STEP_STATE_WAITING)
        .map(step -> state.node(step.getNodeId()))
        .filter(Objects::nonNull)
        .toList();
  }

  private UpgradeReport report(Node node) {
    var report = reports.get(node.getId());
    return report != null && report.getId().equals(upgrade().getId())
        ? report
        : UpgradeReport.getDefaultInstance();
  }

  private boolean isOverdue() {
    return waited.compareTo(Times.duration(upgrade().getTimeout())) > 0;
  }

  private Upgrade.Builder saying(Node node, String text) {
    return upgrade().toBuilder().setMessage(NodeNames.of(node) + ": " + text);
  }

  private Upgrade.Builder stopped(String message) {
    return upgrade().toBuilder()
        .setState(UPGRADE_STATE_STOPPED)
        .setMessage(message)
        .clearBaseline()
        .clearRegression();
  }

  private static Upgrade.Builder with(Upgrade.Builder upgrade, Node node, UpgradeStepState state) {
    upgrade.getStepsBuilderList().stream()
        .filter(step -> step.getNodeId().equals(node.getId()))
        .forEach(step -> step.setState(state));
    return upgrade;
  }
}
