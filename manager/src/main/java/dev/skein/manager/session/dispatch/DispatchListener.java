package dev.skein.manager.session.dispatch;

import dev.skein.state.WatchEvent;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Follows a leadership's sessions on the dispatcher's thread; must return quickly.
public interface DispatchListener {

  /// A node has opened its session.
  void sessionOpened(String nodeId);

  /// A node's session has ended.
  void sessionClosed(String nodeId);

  /// The replicated state has changed.
  void changed(WatchEvent event);

  /// The time of [#wakeAt] has come.
  void tick(Instant now);

  /// The latest time for the next [#tick], or null.
  @Nullable Instant wakeAt();

  /// This manager no longer leads.
  void ended();
}
