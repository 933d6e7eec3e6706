package dev.skein.manager.volume.plan;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.OwnerOutage;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/// Gives each group that wants a standby exactly one, and begins the automatic failovers and
/// hand-overs. A standby on a node that no longer suits it stays until its successor is complete.
/// The standbys whose data a job moves or replaces are ended by [VolumeJobPlanner], at the switch.
public final class VolumeStandbyPlanner implements Planner {
  /// How long a standby's node may be down or drained before a full copy to another node begins.
  static final Duration ABSENCE_MAX = Duration.ofMinutes(5);

  /// Any task may take or free room on a standby's node, and any round may allow a failover. Such
  /// changes are examined together.
  static final Duration LOOK_AGAIN = Duration.ofSeconds(10);

  private static final DirtyKey KEY = new DirtyKey.OfVolumeJobs();

  private final IdSource ids;

  // The ids of the services with the setting. This index is derived from the state.
  private final Set<String> services = new HashSet<>();

  /// @param ids creates the ids of jobs
  public VolumeStandbyPlanner(IdSource ids) {
    this.ids = ids;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var isDue = dirty.volumeJobs() || dirty.cluster() || !dirty.nodes().isEmpty();
    for (var id : dirty.services()) {
      isDue |= services.remove(id);
      var service = state.service(id);
      if (service != null && service.getSpec().hasStandby()) {
        services.add(id);
        isDue = true;
      }
    }
    var plan = Plan.builder();
    if (isDue && !(services.isEmpty() && VolumeStandbys.all(state).isEmpty())) {
      new Round(state, now, plan).look();
    } else if (!services.isEmpty() && !dirty.tasks().isEmpty()) {
      plan.wake(KEY, now.plus(LOOK_AGAIN));
    }
    return plan.build();
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Plan.Builder plan;
    private final StandbyTargets targets;
    private final VolumeJobRules rules;

    Round(ClusterState state, Instant now, Plan.Builder plan) {
      this.state = state;
      this.now = now;
      this.plan = plan;
      this.targets = new StandbyTargets(state);
      this.rules = new VolumeJobRules(state, now);
    }

    void look() {
      var unmatched = new LinkedHashSet<>(VolumeStandbys.all(state));
      for (var node : VolumeClaimHolders.of(state)) {
        for (var wanted : VolumeStandbys.wantedOn(state, node)) {
          // A standby whose volumes have parted belongs to the first of their groups.
          var standbys = VolumeStandbys.of(state, node.getId(), wanted.group().volumes());
          var isFirst = unmatched.containsAll(standbys);
          standbys.forEach(unmatched::remove);
          if (isFirst) {
            look(wanted.group(), wanted.settings(), standbys);
          }
        }
      }
      for (var standby : unmatched) {
        if (!isTaken(standby)) {
          var owner = name(standby.getSourceNodeId());
          end(standby, "no replica on node %s asks for it any more".formatted(owner));
        }
      }
    }

    private void look(VolumeGroup group, StandbyConfig settings, List<VolumeJob> standbys) {
      var outdated =
          standbys.stream()
              .map(it -> it.toBuilder().setStandby(settings).setFenced(isFenced(it)).build())
              .filter(it -> !standbys.contains(it))
              .toList();
      if (!outdated.isEmpty()) {
        outdated.forEach(plan::update);
      } else if (OwnerOutage.of(state, group.nodeId()) != null) {
        if (settings.getFailover() && !standbys.isEmpty()) {
          failOver(group.nodeId(), standbys.getFirst().getVolumes(0));
        }
      } else if (isSettled(group) && standbys.stream().noneMatch(this::isTaken)) {
        var others =
            standbys.stream().filter(it -> !it.getVolumesList().equals(group.volumes())).toList();
        others.forEach(standby -> end(standby, "the replicas use other volumes now"));
        if (others.isEmpty() && !handsOver(group)) {
          keepOne(group, settings, standbys);
        }
      }
    }

    /// Whether the standby's lease has run out although its owner is not down. The owner can't
    /// tell, because the leader would renew the lease of an owner that it hears.
    private boolean isFenced(VolumeJob standby) {
      var owner = state.node(standby.getSourceNodeId());
      var target = state.node(standby.getTargetNodeId());
      if (owner == null || !standby.hasRound() || NodeStates.isDown(owner)) {
        return false;
      } else if (NodeStates.isRestarting(owner)) {
        var lease = target != null ? StandbySettings.LONG_LEASE : StandbySettings.LEASE;
        return !isRecent(owner.getStatus().getSince(), lease);
      }
      return VolumeStandbys.takeovers(state, standby)
          .anyMatch(job -> !isRecent(job.getCreatedAt(), StandbySettings.LEASE));
    }

    /// Returns whether a move to the standby's node begins.
    private boolean handsOver(VolumeGroup group) {
      var occasion = HandOverRules.occasion(state, group.nodeId());
      var refuge = VolumeStandbys.refuge(state, group.nodeId(), group.volumes());
      var due = occasion == null ? null : HandOverRules.dueAt(state, group, occasion, now);
      if (occasion == null || refuge == null || due == null || group.tasks().isEmpty()) {
        return false;
      } else if (now.isBefore(due)) {
        plan.wake(KEY, due);
        return false;
      }
      try {
        var draft = DrainMovePlanner.draft(occasion.origin(), refuge.getTargetNodeId());
        var move = rules.begin(draft.setCause(occasion.cause()), group);
        plan.create(move.toBuilder().setId(ids.next()).build());
        return true;
      } catch (Rejection _) {
        plan.wake(KEY, now.plus(LOOK_AGAIN));
        return false;
      }
    }

    /// Whether the group's volumes exist, and no job is about to move or replace them.
    private boolean isSettled(VolumeGroup group) {
      var job = VolumeJobs.of(state, group.nodeId(), group.volumes());
      return (job == null || job.getTargetNodeId().isEmpty())
          && VolumeStandbys.isClaimed(state, group);
    }

    /// Whether a move or a failover needs the standby's copy, until it has put that in place.
    private boolean isTaken(VolumeJob standby) {
      var job = VolumeJobs.of(state, standby.getTargetNodeId(), standby.getVolumesList());
      return job != null && job.getStandbyId().equals(standby.getId());
    }

    private void keepOne(VolumeGroup group, StandbyConfig settings, List<VolumeJob> standbys) {
      var kept =
          standbys.stream()
              .filter(standby -> suits(group, standby, standby.equals(standbys.getLast())))
              .max(Comparator.comparing(VolumeJob::hasRound))
              .orElse(null);
      for (var standby : standbys) {
        if (state.node(standby.getTargetNodeId()) == null) {
          end(standby, "its node was removed");
        } else if (kept != null
            && !kept.equals(standby)
            && (kept.hasRound() || !standby.hasRound())) {
          end(standby, "node %s has the standby now".formatted(name(kept.getTargetNodeId())));
        }
      }
      var target = kept == null ? targets.best(group, roomToBeat(standbys)) : null;
      if (target != null) {
        targets.count(target.getId());
        plan.create(
            StandbyTargets.standby(state, ids.next(), group, target.getId(), settings, now)
                .build());
      }
    }

    /// A standby that lacks room moves only to a node with more, so it can't tour full nodes.
    private long roomToBeat(List<VolumeJob> standbys) {
      var most = -1L;
      for (var standby : standbys) {
        var node = state.node(standby.getTargetNodeId());
        if (node != null && NodeStates.isReady(node) && StandbyTargets.isCramped(standby, node)) {
          most = Math.max(most, StandbyTargets.room(node));
        }
      }
      return most;
    }

    /// Whether a standby may stay on its node. A short absence, as for a reboot, does not count,
    /// unless a successor has begun already.
    private boolean suits(VolumeGroup group, VolumeJob standby, boolean isNewest) {
      var node = state.node(standby.getTargetNodeId());
      return node != null
          && !StandbyTargets.isCramped(standby, node)
          && (targets.refusal(group, node) == null || (isNewest && isBrieflyAway(node)));
    }

    private boolean isBrieflyAway(Node node) {
      if (Reboots.isAtWork(state, node.getId())) {
        return true;
      } else if (node.hasDrainStartedAt()) {
        return isBrief(node.getDrainStartedAt());
      } else if (NodeStates.isDown(node)) {
        return isBrief(node.getStatus().getSince());
      }
      return !NodeStates.isReady(node) || node.getStatus().getShuttingDown();
    }

    private boolean isBrief(Timestamp absentSince) {
      var since = WatchedTime.since(state.cluster(), Times.instant(absentSince));
      return isRecent(Times.timestamp(since), ABSENCE_MAX);
    }

    private boolean isRecent(Timestamp since, Duration length) {
      var end = new RecordedWait(Times.instant(since), length).end(now);
      if (now.isBefore(end)) {
        plan.wake(KEY, end);
      }
      return now.isBefore(end);
    }

    /// The owner's other jobs fail first, because a plan's changes may be committed one by one.
    private void failOver(String nodeId, String volume) {
      var standby = Objects.requireNonNull(VolumeStandbys.best(state, nodeId, volume));
      var due = FailoverRules.dueAt(state, standby, now);
      plan.wake(KEY, now.isBefore(due) ? due : now.plus(LOOK_AGAIN));
      if (now.isBefore(due) || FailoverRules.restraint(state, standby, now) != null) {
        return;
      }
      try {
        var failover = FailoverRules.begin(state, rules, nodeId, volume, now);
        failover.abandoned().forEach(plan::update);
        if (failover.abandoned().isEmpty()) {
          plan.create(
              failover.job().toBuilder().setId(ids.next()).setOrigin(FailoverRules.ORIGIN).build());
        }
      } catch (Rejection _) {
        // Users get the reason from `FailoverRules.whyNotAutomatic`.
      }
    }

    private void end(VolumeJob standby, String reason) {
      plan.update(VolumeStandbys.ended(state, standby, reason, now));
    }

    private String name(String nodeId) {
      return VolumeJobs.nodeName(state, nodeId);
    }
  }
}
