package dev.skein.manager.service.state;

import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.UpdateState;

/// Canary updates: they replace a few slots first, then wait to be promoted or rolled back.
public final class Canary {
  private Canary() {}

  /// Whether an update to the current revision stops after its canaries. It does until it is
  /// promoted; a rollback has no canaries.
  public static boolean isInForce(Service service) {
    return service.getSpec().getUpdateConfig().getCanary() != 0
        && service.getPromotedVersion() != service.getSpecVersion()
        && !UpdateStates.isRollingBack(service)
        && service.getUpdateStatus().getState() != UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED;
  }
}
