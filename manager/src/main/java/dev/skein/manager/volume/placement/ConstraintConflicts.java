package dev.skein.manager.volume.placement;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Finds the replicas whose constraints exclude the node that has their data. Refuses the change
/// that causes such a conflict, or begins the moves that end it. Pure.
///
/// A node that is down has no conflicts: its replicas wait anyway, and changing its role, its
/// labels or their constraints is part of the recovery.
public final class ConstraintConflicts {
  private ConstraintConflicts() {}

  /// A replica whose data is on a node that violates one of its constraints.
  record Conflict(Service service, int slot, VolumeLocator.Home home, String constraint) {
    String replica() {
      return service.getSpec().getName() + "." + slot;
    }
  }

  /// Refuses a change that makes a node with a replica's data violate that replica's constraints,
  /// unless the data is moving.
  public static void requireNoNew(ClusterState before, ClusterState after, Instant now)
      throws Rejection {
    var added = new ArrayList<Conflict>();
    for (var service : findAffected(before, after)) {
      var old = before.serviceByName(service.getSpec().getName());
      if (old == null) {
        continue;
      }
      for (var conflict : find(after, service)) {
        var node = before.node(conflict.home().node().getId());
        if (node != null && violated(NodeRequirements.of(old), node).isEmpty()) {
          added.add(conflict);
        }
      }
    }
    if (!added.isEmpty()) {
      throw Rejection.precondition("%s", new ConflictRefusal(before, after, added, now).text());
    }
  }

  /// Adds the moves that end all conflicts of the service or node that a mutation updates.
  ///
  /// @throws Rejection if some data can't move
  public static AdmissionResult addMoves(AdmissionResult update, ClusterState state, Instant now)
      throws Rejection {
    var after =
        state.apply(state.index() + 1, List.of(ChangeSets.of(now, update.changes()))).state();
    var node = after.node(update.id());
    var conflicts =
        (node == null ? Stream.ofNullable(after.service(update.id())) : claimants(after, node))
            .flatMap(service -> find(after, service).stream())
            .filter(conflict -> node == null || conflict.home().node().getId().equals(node.getId()))
            .toList();
    var changes = new ArrayList<>(update.changes());
    var warnings = new ArrayList<>(update.warnings());
    List<VolumeJob> jobs;
    try {
      jobs = planMoves(after, conflicts, now);
    } catch (Rejection e) {
      throw Rejection.precondition(
          "nothing was changed, because %s. %s",
          e.getMessage(),
          new ConflictRefusal(state, after, conflicts, now).abandonAdvice(conflicts));
    }
    for (var job : jobs) {
      changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job));
      warnings.add(
          "this moves the volume %s, and stops its replicas briefly; follow it with \"skein volume jobs\""
              .formatted(String.join(", ", job.getVolumesList())));
    }
    return new AdmissionResult(update.id(), changes, warnings);
  }

  /// Returns a move for each group of volumes that the conflicts concern.
  static List<VolumeJob> planMoves(ClusterState state, List<Conflict> conflicts, Instant now)
      throws Rejection {
    if (conflicts.isEmpty()) {
      return List.of();
    }
    var rules = new VolumeJobRules(state, now);
    var jobs = new ArrayList<VolumeJob>();
    for (var conflict : conflicts) {
      var source = conflict.home().node().getId();
      var volume = conflict.home().volume(state, conflict.slot());
      if (jobs.stream()
          .noneMatch(job ->
              job.getSourceNodeId().equals(source) && job.getVolumesList().contains(volume))) {
        // A mutation brings no ids for these jobs, and its decision must be repeatable.
        var seed = Objects.hash(now, source, volume) + (state.index() << Integer.SIZE);
        var id = new IdSource(new SplittableRandom(seed)).next();
        jobs.add(planMove(state, conflict, rules).toBuilder().setId(id).build());
      }
    }
    return jobs;
  }

  private static VolumeJob planMove(ClusterState state, Conflict conflict, VolumeJobRules rules)
      throws Rejection {
    var source = conflict.home().node();
    var volume = conflict.home().volume(state, conflict.slot());
    var group = VolumeGroup.of(state, source.getId(), volume);
    var obstacle =
        NodePaths.isPath(volume)
            ? "Skein doesn't move the files of bind mounts"
            : group.obstacle(VolumeGroup.Need.MOVE);
    if (obstacle == null) {
      var target = DrainMovePlanner.bestTarget(state, group, rules.targets());
      if (target != null) {
        return rules.begin(
            DrainMovePlanner.draft(VolumeJobs.CONSTRAINT_ORIGIN, target.getId()), group);
      }
      var requirements = NodeRequirements.of(conflict.service());
      obstacle =
          state.nodes().values().stream()
              .filter(node -> !node.getId().equals(source.getId()) && NodeStates.isActive(node))
              .min(Comparator.comparing(node -> !requirements.constraintsHold(node)))
              .map(node ->
                  "no other node can take it (node %s: %s)"
                      .formatted(
                          NodeNames.of(node),
                          rules.targets().refusal(group, node, VolumeJobType.VOLUME_JOB_TYPE_MOVE)))
              .orElse("no other node is active");
    }
    throw Rejection.precondition("the data of %s can't move: %s", conflict.replica(), obstacle);
  }

  /// Returns the service's conflicts by slot, except those whose data is moving.
  private static List<Conflict> find(ClusterState state, Service service) {
    var requirements = NodeRequirements.of(service);
    var conflicts = new ArrayList<Conflict>();
    if (requirements.placement().getConstraintsCount() == 0 || service.getPendingDelete()) {
      return conflicts;
    }
    new TreeMap<>(VolumeLocator.of(state, service, requirements.task()))
        .forEach((slot, home) -> {
          var violated = violated(requirements, home.node());
          if (!violated.isEmpty()
              && !VolumeJobs.isLost(state, home.node().getId())
              && VolumeLocator.mayRun(state, service, slot)
              && !home.isMoving(state, slot)) {
            conflicts.add(new Conflict(service, slot, home, violated));
          }
        });
    return conflicts;
  }

  /// A node gets the role of its spec only a moment after the command.
  private static String violated(NodeRequirements requirements, Node node) {
    return requirements.violated(node.toBuilder().clearRole().build());
  }

  /// Returns the services that have changed, or that have data on a node that has changed.
  private static List<Service> findAffected(ClusterState before, ClusterState after) {
    var services = new TreeSet<Service>(Comparator.comparing(each -> each.getSpec().getName()));
    for (var node : after.nodes().values()) {
      if (!node.equals(before.node(node.getId()))) {
        claimants(after, node).forEach(services::add);
      }
    }
    for (var service : after.services().values()) {
      if (!service.getPendingDelete() && !service.equals(before.service(service.getId()))) {
        services.add(service);
      }
    }
    return List.copyOf(services);
  }

  private static Stream<Service> claimants(ClusterState state, Node node) {
    return node.getVolumeClaimsList().stream()
        .map(VolumeClaim::getService)
        .distinct()
        .flatMap(name -> Stream.ofNullable(state.serviceByName(name)));
  }
}
