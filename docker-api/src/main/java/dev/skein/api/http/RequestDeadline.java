package dev.skein.api.http;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Limits a connection's silence between requests, and the time for a request to arrive, however
/// steadily its bytes trickle in. Placed before the decoder, which would hide those bytes. Owned by
/// the connection's event loop.
final class RequestDeadline extends ChannelInboundHandlerAdapter {
  /// Fired as a user event when no complete request has arrived in time.
  enum Expired {
    IDLE,
    INCOMPLETE_REQUEST
  }

  private final ApiLimits limits;
  private boolean waiting = true;
  private boolean started;
  private @Nullable Future<?> timer;

  RequestDeadline(ApiLimits limits) {
    this.limits = limits;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    schedule(ctx, limits.idleTimeout(), Expired.IDLE);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object bytes) {
    if (waiting && !started) {
      start(ctx);
    }
    ctx.fireChannelRead(bytes);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    cancel();
    ctx.fireChannelInactive();
  }

  /// A complete request has arrived; the client owes nothing until it is answered.
  void requestReceived() {
    waiting = false;
    started = false;
    cancel();
  }

  /// Waits for the next request.
  ///
  /// @param ctx this handler's context
  /// @param alreadyStarted whether part of the request has arrived
  void awaitRequest(ChannelHandlerContext ctx, boolean alreadyStarted) {
    waiting = true;
    if (alreadyStarted) {
      start(ctx);
    } else {
      schedule(ctx, limits.idleTimeout(), Expired.IDLE);
    }
  }

  private void start(ChannelHandlerContext ctx) {
    started = true;
    schedule(ctx, limits.requestTimeout(), Expired.INCOMPLETE_REQUEST);
  }

  private void schedule(ChannelHandlerContext ctx, Duration delay, Expired event) {
    cancel();
    timer =
        ctx.executor()
            .schedule(
                () -> {
                  ctx.fireUserEventTriggered(event);
                },
                delay.toNanos(),
                TimeUnit.NANOSECONDS);
  }

  private void cancel() {
    if (timer != null) {
      timer.cancel(false);
      timer = null;
    }
  }
}
