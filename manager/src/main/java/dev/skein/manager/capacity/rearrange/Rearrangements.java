package dev.skein.manager.capacity.rearrange;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Move;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Proposes rebalances, and begins and ends rearrangements. Pure.
public final class Rearrangements {
  /// Maximum replicas that may be moving at once.
  public static final int MOVES_AT_ONCE_MAX = 100;

  private Rearrangements() {}

  /// The moves that a rebalance would make now.
  ///
  /// @param service moves only this service's replicas; null for all services
  public static RearrangeResponse rebalance(
      ClusterState state, @Nullable Service service, boolean moveVolumes) {
    var moves =
        service == null
            ? RebalancePlan.of(state, moveVolumes)
            : RebalancePlan.of(state, service, moveVolumes);
    return RearrangeResponse.newBuilder()
        .addAllMoves(moves)
        .addAllWarnings(MovableTasks.warnings(state, moves))
        .build();
  }

  /// Whether a rearrangement is in progress.
  public static boolean isMoving(Cluster cluster) {
    return cluster.getRearrangement().getState() == RearrangementState.REARRANGEMENT_STATE_MOVING;
  }

  /// Returns a new rearrangement, which is already completed if there is nothing to move.
  public static Rearrangement begun(
      String id,
      RearrangementPurpose purpose,
      List<Move> moves,
      List<String> emptied,
      int maxMoves,
      boolean automatic,
      Instant now) {
    var begun =
        Rearrangement.newBuilder()
            .setId(id)
            .setPurpose(purpose)
            .setState(RearrangementState.REARRANGEMENT_STATE_MOVING)
            .setStartedAt(Times.timestamp(now))
            .setMaxMoves(maxMoves)
            .addAllMoves(moves)
            .setMoveCount(moves.size())
            .addAllEmptiedNodeIds(emptied)
            .setAutomatic(automatic)
            .build();
    return moves.isEmpty()
        ? over(begun, RearrangementState.REARRANGEMENT_STATE_COMPLETED, "nothing to move", now)
        : begun;
  }

  /// Returns the rearrangement as ended. Moves already under way still complete.
  ///
  /// @param message the result, for users
  public static Rearrangement over(
      Rearrangement rearrangement, RearrangementState how, String message, Instant now) {
    return rearrangement.toBuilder()
        .setState(how)
        .setCompletedAt(Times.timestamp(now))
        .setMessage(message)
        .clearMoves()
        .build();
  }
}
