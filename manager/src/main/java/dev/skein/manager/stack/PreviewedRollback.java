package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.StackAdmission.Decision;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.state.ClusterState;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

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
    var refused = findRefusedForHostNetwork(admission, state, request, dropped);
    var decision = refused == null ? admission.rollback(state, request, dropped) : refused;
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

  /// Returns the rollback that would be refused without the request's consent to a bypass, if any.
  /// The consent then covers only what that refusal lists: it neither publishes closed ports nor
  /// selects another revision.
  private static @Nullable Decision findRefusedForHostNetwork(
      StackAdmission admission,
      ClusterState state,
      RollbackStackRequest request,
      Set<LossType> dropped) {
    var others = new HashSet<>(dropped);
    if (!others.remove(LossType.LOSS_TYPE_BYPASS)) {
      return null;
    }
    try {
      var decision = admission.rollback(state, request, others);
      var needsConsent =
          decision.answer().getLossesList().stream()
              .anyMatch(it -> it.getType() == LossType.LOSS_TYPE_BYPASS && it.getNeedsConsent());
      return needsConsent ? decision : null;
    } catch (Rejection _) {
      // With the consent, the request may select a revision that works.
      return null;
    }
  }
}
