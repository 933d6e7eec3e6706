package dev.skein.worker.agent.session;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// One session with a manager: a stream of messages both ways. Any thread may send; gRPC's threads
/// deliver the manager's messages.
public final class ManagerSession {

  /// Trailer of a refusal: the leader's `host:port`.
  public static final Metadata.Key<String> LEADER =
      Metadata.Key.of("skein-leader", Metadata.ASCII_STRING_MARSHALLER);

  /// The most received messages that wait for the agent; further ones wait in the connection.
  private static final int INBOUND_MAX = 16;

  private final Supplier<Channel> manager;
  private final LongSupplier nanoTime;
  private final Consumer<DispatcherMessage> messages;
  private final BiConsumer<Status, Metadata> ended;
  private final AtomicInteger waiting = new AtomicInteger();
  private volatile long heardAt;
  // Guarded by this.
  private @Nullable ClientCallStreamObserver<AgentMessage> out;
  private boolean opened;
  private boolean over;

  /// @param manager returns the current channel to the session's manager; it changes with the
  ///   node's certificate
  /// @param messages receives the manager's messages; call [#taken] after each
  /// @param ended called once when the session has ended
  public ManagerSession(
      Supplier<Channel> manager,
      LongSupplier nanoTime,
      Consumer<DispatcherMessage> messages,
      BiConsumer<Status, Metadata> ended) {
    this.manager = manager;
    this.nanoTime = nanoTime;
    this.messages = messages;
    this.ended = ended;
    heardAt = nanoTime.getAsLong();
  }

  /// A channel to the session's manager, for calls that belong to the session.
  public Channel channel() {
    return manager.get();
  }

  /// Opens the session.
  public void open(AgentMessage hello) {
    // `beforeStart` has received the same stream.
    var _ = DispatcherGrpc.newStub(manager.get()).session(new Inbound());
    synchronized (this) {
      opened = true;
      send(hello);
    }
  }

  /// Sends a message; drops it before the hello, and when the session is over.
  public synchronized void send(AgentMessage message) {
    if (opened && !over && out != null) {
      out.onNext(message);
    }
  }

  /// Sends a message once `done` has succeeded.
  public void sendAfter(CompletableFuture<Void> done, AgentMessage message) {
    var _ = done.thenRun(() -> send(message));
  }

  /// Requests another message after one was handled.
  public synchronized void taken() {
    // While the agent works off a backlog, the manager's later messages wait in the connection.
    if (waiting.getAndDecrement() >= INBOUND_MAX) {
      heardAt = nanoTime.getAsLong();
    }
    if (!over && out != null) {
      out.request(1);
    }
  }

  /// Nanoseconds since the manager was last heard.
  public long silentNanos() {
    return nanoTime.getAsLong() - heardAt;
  }

  /// Ends the session in order, so that the manager sees a stopped agent and not a dead node.
  public synchronized void close() {
    if (!over && out != null) {
      over = true;
      out.onCompleted();
    }
  }

  /// Cancels the session.
  public void abort(String reason) {
    ClientCallStreamObserver<AgentMessage> broken;
    synchronized (this) {
      if (over) {
        return;
      }
      over = true;
      broken = out;
    }
    if (broken != null) {
      broken.cancel(reason, null);
    }
    ended.accept(Status.CANCELLED.withDescription(reason), new Metadata());
  }

  private void finish(Status status, Metadata trailers) {
    synchronized (this) {
      if (over) {
        return;
      }
      over = true;
    }
    ended.accept(status, trailers);
  }

  private final class Inbound implements ClientResponseObserver<AgentMessage, DispatcherMessage> {

    @Override
    public void beforeStart(ClientCallStreamObserver<AgentMessage> stream) {
      stream.disableAutoRequestWithInitial(INBOUND_MAX);
      synchronized (ManagerSession.this) {
        out = stream;
      }
    }

    @Override
    public void onNext(DispatcherMessage message) {
      heardAt = nanoTime.getAsLong();
      waiting.incrementAndGet();
      messages.accept(message);
    }

    @Override
    public void onError(Throwable failure) {
      var trailers = Status.trailersFromThrowable(failure);
      finish(Status.fromThrowable(failure), trailers == null ? new Metadata() : trailers);
    }

    @Override
    public void onCompleted() {
      finish(Status.UNAVAILABLE.withDescription("the manager ended the session"), new Metadata());
    }
  }
}
