package dev.skein.manager.session.feed;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.state.IdSource;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/// Matches the leader's requests to nodes with their replies. Workers don't listen, so the leader
/// asks in the node's session, and the node replies in a call of its own. Only the asked node may
/// reply, once. Thread-safe.
///
/// @param <R> the type of a reply
public final class RequestBroker<R> {
  /// A request that was made.
  ///
  /// @param sent completes with false if the node has no session
  /// @param reply must be completed or cancelled by the caller if the node does not reply
  public record Request<R>(CompletableFuture<Boolean> sent, CompletableFuture<R> reply) {}

  private record Key(String nodeId, String id) {}

  private final NodeSender sessions;
  private final IdSource ids;
  private final Map<Key, CompletableFuture<R>> open = new ConcurrentHashMap<>();

  public RequestBroker(NodeSender sessions, IdSource ids) {
    this.sessions = sessions;
    this.ids = ids;
  }

  /// Sends a request to a node.
  ///
  /// @param message makes the message from the request's id
  public Request<R> send(String nodeId, Function<String, DispatcherMessage.Builder> message) {
    var key = new Key(nodeId, ids.next());
    var reply = new CompletableFuture<R>();
    open.put(key, reply);
    var _ = reply.whenComplete((_, _) -> open.remove(key));
    return new Request<>(sessions.send(nodeId, message.apply(key.id).build()), reply);
  }

  /// Passes a reply on. Returns false if nobody waits for it from this node.
  public boolean deliver(String nodeId, String id, R reply) {
    var waiting = open.get(new Key(nodeId, id));
    return waiting != null && waiting.complete(reply);
  }
}
