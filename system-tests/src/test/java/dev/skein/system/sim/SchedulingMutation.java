package dev.skein.system.sim;

import static java.util.Objects.requireNonNull;

import dev.skein.manager.capacity.rearrange.SickNodePlanner;
import dev.skein.manager.node.plan.ManagerReplacementPlanner;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.plan.schedule.SchedulePlanner;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.update.UpdatePlanner;
import dev.skein.manager.singleton.lease.SingletonLeasePlanner;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Task;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.system.sim.RandomSpecs.Option;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/// Bugs of the planners that only the seeds of [SmallCluster] show. Each must fail its own check.
enum SchedulingMutation {
  A_REPLICA_LEAVES_ITS_BIND_MOUNT("is moved away from its local data", 775, Option.BINDS),
  AN_UPDATE_STOPS_A_TASK_WHOSE_SUCCESSOR_DOES_NOT_FIT(
      "without a place for its successor", 722, Option.RESERVATIONS),
  A_PENDING_SLOT_BLOCKS_AN_UPDATE("is not updated", 701, Option.RESERVATIONS),
  A_SLOT_FORGETS_WHERE_IT_HAS_FAILED(
      "is restarted on a node where it fails", 713, Option.BAD_NODES),
  AN_UNCONSTRAINED_TASK_TAKES_A_PINNED_TASKS_NODE(
      "although all would fit", 728, Option.RESERVATIONS, Option.PINNING),
  AN_OUTAGE_COUNTS_AGAINST_A_MANAGER("replaces manager", 702),
  REPLICAS_LEAVE_AN_UNHEALTHY_NODE_AT_ONCE("moves a replica off", 705),
  A_REVOKED_LEASE_IS_FREE_AT_ONCE(SingletonInvariant.OVERLAP, 709);

  /// A part of the violation's message.
  final String noticedAs;

  /// The seed at which the search begins. An outdated seed only costs time.
  private final int likelySeed;

  // Never changed, although its type does not say so.
  @SuppressWarnings("ImmutableEnumChecker")
  private final Set<Option> needed;

  SchedulingMutation(String noticedAs, int likelySeed, Option... needed) {
    this.needed = Set.of(needed);
    this.noticedAs = noticedAs;
    this.likelySeed = likelySeed;
  }

  /// The seeds whose specs can show the bug, the likely one first.
  LongStream seeds() {
    return LongStream.range(likelySeed, likelySeed + 5_000)
        .filter(SmallCluster::areIn)
        .filter(seed -> canShow(requireNonNull(new SimulatedCluster(seed).small())));
  }

  private boolean canShow(SmallCluster cluster) {
    return cluster.specs().has(needed)
        && (this != A_REVOKED_LEASE_IS_FREE_AT_ONCE || cluster.hasSingleton());
  }

  List<Planner> planners(IdSource ids) {
    return Planners.create(ids).stream().map(this::mutated).toList();
  }

  private Planner mutated(Planner real) {
    return switch (this) {
      case A_REPLICA_LEAVES_ITS_BIND_MOUNT ->
          switch (real) {
            case SickNodePlanner _ -> seeing(real, SchedulingMutation::noMounts);
            case SchedulePlanner _ -> endingNoMove(real);
            default -> real;
          };
      case AN_UPDATE_STOPS_A_TASK_WHOSE_SUCCESSOR_DOES_NOT_FIT ->
          real instanceof UpdatePlanner ? seeing(real, SchedulingMutation::hugeNodes) : real;
      case A_PENDING_SLOT_BLOCKS_AN_UPDATE ->
          real instanceof UpdatePlanner ? blockedByPending(real) : real;
      case A_SLOT_FORGETS_WHERE_IT_HAS_FAILED ->
          real instanceof RestartPlanner ? creating(real, Task.Builder::clearFailures) : real;
      case AN_UNCONSTRAINED_TASK_TAKES_A_PINNED_TASKS_NODE ->
          real instanceof SchedulePlanner ? unconstrainedFirst(real) : real;
      case AN_OUTAGE_COUNTS_AGAINST_A_MANAGER ->
          real instanceof ManagerReplacementPlanner
              ? seeing(real, SchedulingMutation::noOutage)
              : real;
      case REPLICAS_LEAVE_AN_UNHEALTHY_NODE_AT_ONCE ->
          real instanceof SickNodePlanner
              ? (state, dirty, now) -> real.plan(state, dirty, now.plusSeconds(10))
              : real;
      case A_REVOKED_LEASE_IS_FREE_AT_ONCE ->
          real instanceof SingletonLeasePlanner ? withoutRevokedLeases(real) : real;
    };
  }

  /// The scheduler would otherwise end a move away from the data before an oracle sees it.
  private static Planner endingNoMove(Planner real) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var changes = plan.changes().stream().filter(change -> !change.hasTaskDesired()).toList();
      return new Plan(changes, plan.wakes());
    };
  }

  private static Planner withoutRevokedLeases(Planner real) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var changes = plan.changes().stream().map(Change::toBuilder).toList();
      for (var change : changes) {
        if (change.getUpdate().hasCluster()) {
          var table = change.getUpdateBuilder().getClusterBuilder().getSingletonLeasesBuilder();
          var kept = table.getLeasesList().stream().filter(it -> !it.getRevoked()).toList();
          table.clearLeases().addAllLeases(kept);
        }
      }
      return new Plan(changes.stream().map(Change.Builder::build).toList(), plan.wakes());
    };
  }

  /// Alters the tasks that a planner creates.
  private static Planner creating(Planner real, UnaryOperator<Task.Builder> error) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var changes = new ArrayList<>(plan.changes());
      changes.replaceAll(change ->
          change.getCreate().hasTask()
              ? ChangeSets.create(error.apply(change.getCreate().getTask().toBuilder()).build())
              : change);
      return new Plan(changes, plan.wakes());
    };
  }

  /// Shows a planner a changed state.
  private static Planner seeing(Planner real, Function<ClusterState, Stream<Change>> error) {
    return (state, dirty, now) -> {
      var set = ChangeSets.of(now, error.apply(state).toList());
      var plan = real.plan(state.apply(state.index() + 1, List.of(set)).state(), dirty, now);
      var changes = plan.changes().stream().map(Change::toBuilder).toList();
      for (var change : changes) {
        if (change.getUpdate().hasCluster()) {
          var cluster = change.getUpdateBuilder().getClusterBuilder();
          cluster.setVersion(state.clusterOrEmpty().getVersion());
        }
      }
      return new Plan(changes.stream().map(Change.Builder::build).toList(), plan.wakes());
    };
  }

  private static Stream<Change> noMounts(ClusterState state) {
    return state.services().values().stream()
        .map(service -> {
          var shown = service.toBuilder();
          shown.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
          return ChangeSets.update(shown.build());
        });
  }

  private static Stream<Change> hugeNodes(ClusterState state) {
    return state.nodes().values().stream()
        .map(node -> {
          var shown = node.toBuilder();
          var resources = shown.getDescriptionBuilder().getResourcesBuilder();
          resources.setNanoCpus(1L << 50).setMemoryBytes(1L << 50);
          return ChangeSets.update(shown.build());
        });
  }

  private static Stream<Change> noOutage(ClusterState state) {
    return Stream.ofNullable(state.cluster())
        .map(cluster -> ChangeSets.update(cluster.toBuilder().clearWatchedSince().build()));
  }

  private static Planner blockedByPending(Planner real) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var isBlocked =
          plan.changes().stream()
              .map(change -> change.getCreate().getTask().getServiceId())
              .flatMap(id -> state.tasksOfService(id).stream())
              .anyMatch(PlannedStep::isPending);
      return isBlocked ? new Plan(List.of(), plan.wakes()) : plan;
    };
  }

  /// Gives the node of a task with a constraint to a task that has none, and reserves the same.
  private static Planner unconstrainedFirst(Planner real) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var placed = plan.changes().stream().filter(change -> change.getUpdate().hasTask()).toList();
      for (var pinned : placed) {
        for (var other : placed) {
          var task = other.getUpdate().getTask();
          var its = Demand.of(task, state).task();
          var wanted = Demand.of(pinned.getUpdate().getTask(), state).task();
          if (wanted.getPlacement().getConstraintsCount() > 0
              && its.getPlacement().getConstraintsCount() == 0
              && its.getResources().equals(wanted.getResources())) {
            var nodeId = pinned.getUpdate().getTask().getNodeId();
            var changes = new ArrayList<>(plan.changes());
            changes.removeAll(List.of(pinned, other));
            changes.add(ChangeSets.update(task.toBuilder().setNodeId(nodeId).build()));
            return new Plan(changes, plan.wakes());
          }
        }
      }
      return plan;
    };
  }
}
