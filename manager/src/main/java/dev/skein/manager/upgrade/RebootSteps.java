package dev.skein.manager.upgrade;

import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_DRAIN;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_COMPLETED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_DRAINING;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_FAILED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_REBOOTING;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_RECOVERING;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_STOPPED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_WAITING;

import dev.skein.common.time.Times;
import dev.skein.manager.capacity.rearrange.Rearrangements;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.upgrade.admission.ChangeReboot;
import dev.skein.manager.upgrade.admission.StrandedReplicas;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// Decides how a running reboot goes on. Pure; made for one decision.
final class RebootSteps {
  /// The cluster must be healthy for this long before the next node's turn.
  private static final Duration MONITOR = Duration.ofSeconds(10);

  /// A node reports a peer only after the peer has been silent in the tunnel for 12 seconds.
  private static final Duration MONITOR_ENCRYPTED = Duration.ofSeconds(20);

  private static final int INTERRUPTED_MAX = 500;
  private static final int NAMED_MAX = 20;

  private final ClusterState state;
  private final Leader leader;
  private final Instant now;
  private final Reboot.Builder reboot;
  private final List<Change> changes = new ArrayList<>();

  /// @param reachable Raft ids of the managers that answer it, its own included
  /// @param isNew whether the nodes may still be looking for it; no time runs out meanwhile
  record Leader(String nodeId, Set<String> reachable, boolean isNew) {}

  RebootSteps(ClusterState state, Leader leader, Instant now) {
    this.state = state;
    this.leader = leader;
    this.now = now;
    reboot = Reboots.of(state).toBuilder();
  }

  /// Returns the changes that are due, which belong in one commit.
  List<Change> next() {
    var node = state.node(reboot.getNodeId());
    if (!Reboots.isRunning(Reboots.of(state))) {
      return List.of();
    } else if (reboot.getState() == REBOOT_STATE_WAITING) {
      begin();
    } else if (reboot.getState() == REBOOT_STATE_DRAINING && reboot.getStopping()) {
      end(REBOOT_STATE_STOPPED, "Stopped on request.");
    } else if (node == null) {
      end(REBOOT_STATE_FAILED, "Stopped: node %s was removed.".formatted(reboot.getNodeId()));
    } else if (reboot.getState() == REBOOT_STATE_DRAINING) {
      drain(node);
    } else if (reboot.getState() == REBOOT_STATE_REBOOTING) {
      awaitBoot(node);
    } else {
      recover(node);
    }
    if (!reboot.build().equals(Reboots.of(state))) {
      var cluster = Objects.requireNonNull(state.cluster());
      changes.add(ChangeSets.update(cluster.toBuilder().setReboot(reboot).build()));
    }
    return changes;
  }

  private void begin() {
    var node = remaining().findFirst().orElse(null);
    if (node == null) {
      var isUneven = Rearrangements.rebalance(state, null, false).getMovesCount() > 0;
      var advice = isUneven ? " 'skein swarm rebalance' spreads the replicas again." : "";
      end(REBOOT_STATE_COMPLETED, "Done." + advice);
    } else if (reboot.getStopping()) {
      end(REBOOT_STATE_STOPPED, "Stopped on request.");
    } else {
      var stranded = new StrandedReplicas(state, node, now);
      obstacle(node, stranded)
          .ifPresentOrElse(why -> await(node, why), () -> beginDrain(node, stranded));
    }
  }

  private void beginDrain(Node node, StrandedReplicas stranded) {
    enter(REBOOT_STATE_DRAINING, node, "draining");
    reboot.setNodeId(node.getId()).setBaseline(health(node).baseline()).clearStranded();
    note(stranded);
    var spec = node.getSpec();
    if (!isDrained(node)) {
      reboot.setDrained(true).setPaused(!NodeStates.isActive(node));
      if (spec.hasDrainDeadline()) {
        reboot.setDrainDeadline(spec.getDrainDeadline());
      }
      changes.add(Reboots.drain(node, now));
    }
  }

  /// Notes the services whose problems are to be expected.
  private void note(StrandedReplicas stranded) {
    var ofTurn = union(stranded.services(), reboot.getStrandedList());
    var ofAll = union(ofTurn, reboot.getInterruptedList());
    reboot.clearStranded().addAllStranded(ofTurn).clearInterrupted().addAllInterrupted(ofAll);
  }

  private static List<String> union(Collection<String> first, List<String> rest) {
    return Stream.concat(first.stream(), rest.stream()).distinct().limit(INTERRUPTED_MAX).toList();
  }

  private void drain(Node node) {
    if (!isDrained(node)) {
      end(
          REBOOT_STATE_STOPPED,
          "Stopped: a user has ended the drain of " + NodeNames.of(node) + ".");
    } else {
      var stranded = new StrandedReplicas(state, node, now);
      var why = obstacle(node, stranded).or(() -> leaving(node, stranded)).or(this::arriving);
      why.ifPresentOrElse(text -> await(node, text), () -> beginBoot(node, stranded));
    }
  }

  /// Returns why the cluster can't spare the node now.
  private Optional<String> obstacle(Node node, StrandedReplicas stranded) {
    var job =
        VolumeJobs.unfinished(state).stream()
            .filter(each -> VolumeJobs.hasWork(each, node.getId()))
            .findFirst();
    return ChangeReboot.refusal(node)
        .or(() -> job.map(each -> VolumeJobs.describe(state, each) + " is running"))
        .or(() -> firstRound(node))
        .or(stranded::excess)
        .or(() -> state.nodes().size() == 1 ? Optional.empty() : health(node).obstacle());
  }

  /// Describes a standby whose replicas can leave the node once its first round is complete. An
  /// earlier node's turn may just have moved them here.
  private Optional<String> firstRound(Node node) {
    return VolumeStandbys.all(state).stream()
        .filter(job -> job.getSourceNodeId().equals(node.getId()) && job.getStandby().getFailover())
        .filter(job -> !job.hasRound() && job.getMessage().isEmpty())
        .findFirst()
        .map(job -> VolumeJobs.describe(state, job) + " is not complete yet");
  }

  private Optional<String> leaving(Node node, StrandedReplicas stranded) {
    return state.tasksOfNode(node.getId()).stream()
        .filter(task -> SlotHistory.mayStillRun(task, state) && !stranded.contains(task))
        .map(task -> state.service(task.getServiceId()))
        .filter(Objects::nonNull)
        .findFirst()
        .map(service -> "service %s still has tasks there".formatted(service.getSpec().getName()));
  }

  /// Describes a service whose replicas have left, and don't run on their new nodes yet.
  private Optional<String> arriving() {
    for (var service : state.services().values()) {
      var starting =
          state.tasksOfService(service.getId()).stream()
              .filter(task -> TaskStates.wantsToRun(task) && !TaskStates.isRunning(task))
              .filter(task -> SlotHistory.mayStillRun(task, state))
              .count();
      if (UpgradeHealth.isLasting(service)
          && starting > reboot.getBaseline().getTroublesOrDefault(service.getId(), 0)) {
        return Optional.of("service %s is starting".formatted(service.getSpec().getName()));
      }
    }
    return Optional.empty();
  }

  private void beginBoot(Node node, StrandedReplicas stranded) {
    note(stranded);
    enter(REBOOT_STATE_REBOOTING, node, "rebooting" + unlockAdvice(node));
    reboot.setBootId(node.getDescription().getBoot().getId());
  }

  private void awaitBoot(Node node) {
    var boot = node.getDescription().getBoot();
    var isSameBoot = boot.getId().equals(reboot.getBootId());
    // The shutdown itself may break the command's connection to systemd.
    var staysUp =
        NodeStates.isReady(node) && !node.getStatus().getShuttingDown() && isPast(MONITOR);
    if (isSameBoot && staysUp && boot.getFailedRebootId().equals(reboot.getId())) {
      fail(node, boot.getFailure().replaceFirst("\\.$", ""));
    } else if (isSameBoot || !NodeStates.isReady(node)) {
      if (isOverdue()) {
        var what = NodeStates.isReady(node) ? "it has not rebooted" : "it has not come back";
        fail(node, what + " within --timeout" + unlockAdvice(node));
      }
    } else {
      var left = remaining().map(Node::getId).filter(id -> !id.equals(node.getId())).toList();
      reboot.clearNodeIds().addAllNodeIds(left);
      var health = health(node);
      var before = reboot.getBaseline();
      var lost = health.lostCapability(before).or(() -> health.lostTunnel(before));
      lost.ifPresentOrElse(why -> await(node, why), () -> beginRecovery(node));
    }
  }

  private String unlockAdvice(Node node) {
    var hasAutolock = !Objects.requireNonNull(state.cluster()).getUnlockKey().isEmpty();
    return hasAutolock && node.hasManagerStatus() ? "; run 'skein swarm unlock' there" : "";
  }

  private void beginRecovery(Node node) {
    enter(REBOOT_STATE_RECOVERING, node, "is back");
    endDrain(node);
  }

  private void recover(Node node) {
    var health = health(node);
    var before = reboot.getBaseline();
    var worse = health.regression(before);
    var monitor = health.isEncrypted() ? MONITOR_ENCRYPTED : MONITOR;
    if (worse.isPresent()) {
      reboot.clearHealthySince();
      await(node, worse.get());
    } else if (!reboot.hasHealthySince()) {
      reboot.setHealthySince(Times.timestamp(now)).setMessage(NodeNames.of(node) + ": watching");
    } else if (!now.isBefore(Times.instant(reboot.getHealthySince()).plus(monitor))) {
      enter(REBOOT_STATE_WAITING, node, "done");
      reboot.clearNodeId().clearHealthySince();
    }
  }

  private void endDrain(Node node) {
    if (reboot.getDrained()) {
      changes.add(ChangeSets.update(Reboots.undrained(node, reboot.build())));
      reboot.clearDrained().clearPaused().clearDrainDeadline();
    }
  }

  private void await(Node node, String why) {
    if (isOverdue()) {
      fail(node, "after --timeout, " + why);
    } else {
      reboot.setMessage(NodeNames.of(node) + ": waiting: " + why);
    }
  }

  private boolean isOverdue() {
    return isPast(Times.duration(reboot.getTimeout())) && !leader.isNew();
  }

  /// Whether the present state has lasted longer than this.
  private boolean isPast(Duration length) {
    return now.isAfter(Times.instant(reboot.getSince()).plus(length));
  }

  private void enter(RebootState next, Node node, String text) {
    reboot.setState(next).setSince(Times.timestamp(now));
    reboot.setMessage(NodeNames.of(node) + ": " + text);
  }

  private void fail(Node node, String why) {
    end(REBOOT_STATE_FAILED, "Stopped at %s: %s.".formatted(NodeNames.of(node), why));
  }

  private void end(RebootState result, String message) {
    Optional.ofNullable(state.node(reboot.getNodeId())).ifPresent(this::endDrain);
    var left = remaining().map(NodeNames::of).toList();
    var names = String.join(" ", left.subList(0, Math.min(left.size(), NAMED_MAX)));
    var more = left.size() > NAMED_MAX ? " and " + (left.size() - NAMED_MAX) + " more" : "";
    reboot.setMessage(left.isEmpty() ? message : message + " Not rebooted: " + names + more + ".");
    reboot.setState(result).setSince(Times.timestamp(now)).clearNodeId().clearBaseline();
  }

  private Stream<Node> remaining() {
    return reboot.getNodeIdsList().stream()
        .map(state::node)
        .filter(Objects::nonNull)
        .sorted(UpgradeSteps.order(leader.nodeId()));
  }

  private UpgradeHealth health(Node node) {
    return new UpgradeHealth(state, leader.reachable(), node);
  }

  private static boolean isDrained(Node node) {
    return node.getSpec().getAvailability() == NODE_AVAILABILITY_DRAIN;
  }
}
