package dev.skein.worker.agent;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.DispatcherMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/// Keeps a node from following a leader of a release before the previous one, whose orders mean
/// something else in places.
///
/// Release 0.9.0 states no level either, but it is the first to give its tables a version. The
/// messages of a leader without a level therefore wait for a version, or for the mesh's table
/// without one. Every session gets that table at its start. Not thread-safe.
final class LeaderReleaseCheck {
  private final Runnable tooOld;
  private final List<DispatcherMessage> held = new ArrayList<>();
  private boolean isKnown;
  private boolean isTooOld;

  /// @param tooOld called once; no message passes afterwards
  LeaderReleaseCheck(Runnable tooOld) {
    this.tooOld = tooOld;
  }

  /// Passes on the messages that may be followed, in their order.
  void pass(DispatcherMessage message, Consumer<DispatcherMessage> follow) {
    if (isTooOld) {
      return;
    }
    if (message.hasAccepted()) {
      held.clear();
      isKnown = message.getAccepted().getFeatureLevel() >= FeatureLevels.OLDEST_PEER;
    }
    held.add(message);
    isKnown |= message.hasTableVersion();
    isTooOld = !isKnown && message.hasMesh() && !message.getMesh().getMore();
    if (isKnown) {
      held.forEach(follow);
      held.clear();
    } else if (isTooOld) {
      tooOld.run();
    }
  }
}
