package dev.skein.state.ratis.read;

import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.apache.ratis.thirdparty.com.google.protobuf.Int64Value;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.jspecify.annotations.Nullable;

/// Asks one member's [TermService]. The questions share a lasting call, because a call costs
/// several times as much as a message. The member answers them in order, so an answer never counts
/// for a question that was sent after it. Thread-safe.
final class TermConnection implements AutoCloseable {
  private final RaftMember member;
  private final ManagedChannel channel;
  private final LongSupplier nanoTime;
  // Time of the last answer, at first of the connection.
  private volatile long heardNanos;
  // Guarded by this.
  private @Nullable Call current;

  /// @param tls null for plaintext
  TermConnection(RaftMember member, @Nullable SslContext tls, LongSupplier nanoTime) {
    this.member = member;
    this.nanoTime = nanoTime;
    this.heardNanos = nanoTime.getAsLong();
    // Answers only count votes, so they stay on the network thread. With a fixed window, gRPC does
    // not ping after each message to measure the line.
    NettyChannelBuilder builder =
        NettyChannelBuilder.forTarget(member.address())
            .directExecutor()
            .disableRetry()
            .flowControlWindow(NettyChannelBuilder.DEFAULT_FLOW_CONTROL_WINDOW);
    this.channel = (tls == null ? builder.usePlaintext() : builder.sslContext(tls)).build();
  }

  /// The member's term; fails after [RaftLimits#TERM_ANSWER].
  synchronized CompletableFuture<Long> ask() {
    CompletableFuture<Long> term = new CompletableFuture<>();
    if (current == null || current.ended) {
      current = new Call();
    }
    current.ask(term);
    return term.orTimeout(RaftLimits.TERM_ANSWER.toMillis(), TimeUnit.MILLISECONDS);
  }

  /// Whether the member has not answered for [RaftLimits#TERM_REDIAL].
  boolean isSilent() {
    return nanoTime.getAsLong() - heardNanos > RaftLimits.TERM_REDIAL.toNanos();
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }

  private final class Call extends ClientCall.Listener<Int64Value> {
    // A question that has timed out keeps its place until its answer comes. One that is added while
    // the call ends can only time out.
    private final Queue<CompletableFuture<Long>> unanswered =
        new ArrayBlockingQueue<>(RaftLimits.UNANSWERED_MAX);
    private final ClientCall<StringValue, Int64Value> call =
        channel.newCall(TermService.TERMS, CallOptions.DEFAULT);
    // Guarded by the connection.
    private boolean started;
    private volatile boolean ended;

    void ask(CompletableFuture<Long> term) {
      if (!unanswered.offer(term)) {
        term.completeExceptionally(new IllegalStateException(member + " has too many questions"));
        return;
      }
      if (!started) {
        started = true;
        call.start(this, new Metadata());
        call.request(1);
      }
      call.sendMessage(StringValue.of(member.id()));
    }

    @Override
    public void onMessage(Int64Value answer) {
      heardNanos = nanoTime.getAsLong();
      call.request(1);
      unanswered.remove().complete(answer.getValue());
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      ended = true;
      unanswered.forEach(term -> term.completeExceptionally(status.asRuntimeException()));
    }
  }
}
