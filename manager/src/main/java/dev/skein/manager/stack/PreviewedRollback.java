package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.StackAdmission.Decision;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.state.ClusterState;
import java.util.Set;

/// Ties a rollback to its preview. A rollback of a rollback deploys the bad revision again, so a
/// confirmation must not apply to a stack that has changed since the user saw it.
final class PreviewedRollback {
  private PreviewedRollback() {}

  /// Decides the rollback. A dry run returns the index that its confirmation carries.
  static Decision decide(
      StackAdmission admission,
      ClusterState state,
      RollbackStackRequest request,
      Set<LossType> dropped)
      throws Rejection {
    var decision = admission.rollback(state, request, dropped);
    var name = request.getName();
    var seenAt = request.getSeenIndex();
    var changedAt = StackViews.stack(state, name).getVersion().getIndex();
    EditAdmission.requireSeen("stack " + name, changedAt, seenAt);
    for (var change : decision.answer().getChangesList()) {
      var service = state.serviceByName(change.getName());
      if (change.getKind() == ObjectKind.OBJECT_KIND_SERVICE && service != null) {
        EditAdmission.requireSeen("service " + change.getName(), service.getSpecIndex(), seenAt);
      }
    }
    if (!request.getDryRun()) {
      return decision;
    }
    var answer = decision.answer().toBuilder().setSeenIndex(state.index());
    return new Decision(answer.build(), decision.changes());
  }
}
