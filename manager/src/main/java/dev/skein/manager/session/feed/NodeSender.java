package dev.skein.manager.session.feed;

import dev.skein.proto.v1.DispatcherMessage;
import java.util.concurrent.CompletableFuture;

/// Sends messages in the nodes' sessions, from any thread.
@FunctionalInterface
public interface NodeSender {
  /// Completes with false if the node has no session.
  CompletableFuture<Boolean> send(String nodeId, DispatcherMessage message);
}
