package dev.skein.manager.capacity.rearrange;

import dev.skein.manager.plan.schedule.TrialPlacement;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Plans moves that spread each service as the scheduler would now: evenly over the values of each
/// label, outermost first, then over nodes. A plan for all services also evens out the number of
/// tasks per node, where that spreads no service worse.
///
/// The first moves [make room for pending tasks][RoomForPending], even at the cost of the spread.
/// Every further move lowers the sum of squared counts at its level and raises none outside of it.
/// So planning ends, and no prefix of the plan makes the spread worse. Pure; lives for one plan.
public final class RebalancePlan {
  /// Maximum moves of one plan. Further moves need another plan.
  public static final int MOVES_MAX = 1_000;

  /// Maximum attempts to find one move between nodes of different load.
  private static final int TRIES_MAX = 10_000;

  private final ClusterState state;
  private final TrialPlacement board;
  private final MoveLimits limits;
  private final List<Move> moves = new ArrayList<>();
  private final List<ServiceSpread> spreads = new ArrayList<>();

  private RebalancePlan(ClusterState state, MoveLimits limits) {
    this.limits = limits;
    this.state = state;
    this.board = new TrialPlacement(state);
  }

  /// Plans the moves of one service.
  static List<Move> of(ClusterState state, Service service, boolean moveVolumes) {
    var plan = new RebalancePlan(state, MoveLimits.requested(state, moveVolumes));
    plan.makeRoom(each -> each.getId().equals(service.getId()));
    plan.spread(service);
    return List.copyOf(plan.moves);
  }

  /// Plans the moves of all services.
  static List<Move> of(ClusterState state, boolean moveVolumes) {
    return ofAll(state, MoveLimits.requested(state, moveVolumes));
  }

  /// Plans the moves of all services that Skein may make without a user's request.
  static List<Move> automatic(ClusterState state, Instant now) {
    return ofAll(state, MoveLimits.automatic(state, now));
  }

  private static List<Move> ofAll(ClusterState state, MoveLimits limits) {
    var plan = new RebalancePlan(state, limits);
    plan.makeRoom(_ -> true);
    for (var service : state.services().values()) {
      plan.spread(service);
    }
    plan.evenOut();
    return List.copyOf(plan.moves);
  }

  /// Plans only the moves that spread a service better.
  static List<Move> ofSpreads(ClusterState state, Instant now) {
    var plan = new RebalancePlan(state, MoveLimits.automatic(state, now));
    state.services().values().forEach(plan::spread);
    return List.copyOf(plan.moves);
  }

  private void makeRoom(Predicate<Service> mayMove) {
    moves.addAll(new RoomForPending(state, board, limits, mayMove).plan(MOVES_MAX));
  }

  private void spread(Service service) {
    var placement = service.getSpec().getTaskTemplate().getPlacement();
    if (!MovableTasks.isMovable(service)
        || UpdateStates.isRolling(service)
        || Defaults.placementStrategy(placement, state.cluster())
            == PlacementStrategy.PLACEMENT_STRATEGY_BINPACK) {
      return;
    }
    var spread = new ServiceSpread(state, board, limits, service);
    spreads.add(spread);
    for (var move = improve(spread); move != null; move = improve(spread)) {
      moves.add(move);
    }
  }

  private @Nullable Move improve(ServiceSpread spread) {
    return moves.size() < MOVES_MAX ? spread.improve() : null;
  }

  /// Evens out the number of tasks per node.
  private void evenOut() {
    var nodes = MovableTasks.usableNodes(state);
    while (moves.size() < MOVES_MAX && evenOutOnce(nodes)) {
      // Each call makes one move.
    }
  }

  private boolean evenOutOnce(List<Node> nodes) {
    var byLoad = new ArrayList<>(nodes);
    byLoad.sort(
        Comparator.comparingInt((Node node) -> board.tasks(node.getId()))
            .thenComparing(Node::getId));
    var tries = 0;
    for (var heavy : byLoad.reversed()) {
      for (var light : byLoad) {
        if (board.tasks(heavy.getId()) - board.tasks(light.getId()) < 2) {
          break;
        }
        for (var spread : spreads) {
          if (++tries > TRIES_MAX) {
            return false;
          }
          var move = spread.moveIfNotWorse(heavy.getId(), light.getId());
          if (move != null) {
            moves.add(move);
            return true;
          }
        }
      }
    }
    return false;
  }
}
