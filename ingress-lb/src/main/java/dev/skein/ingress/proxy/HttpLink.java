package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.socket.StreamSocket;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A connection to a replica for the requests of one client. Confined to its event loop.
final class HttpLink extends ChannelInboundHandlerAdapter {
  /// Shorter than the keep-alive time of common servers (2 s and more), so that no request meets a
  /// connection that its server is closing.
  private static final long IDLE_MILLIS_MAX = 1_000;

  final PipelineSocket channel;
  private final HttpRelay relay;
  private final Replica replica;
  private @Nullable HttpExchange exchange;

  /// Ends the wait for the connection, or for the next request.
  private @Nullable Future<?> timer;

  private HttpLink(HttpRelay relay, Replica replica) throws IOException {
    this.relay = relay;
    this.replica = replica;
    this.channel =
        new PipelineSocket(
            relay.loop,
            StreamSocket.open(replica.address.getAddress()),
            relay.listener.counters.bytesToClients);
  }

  /// The client's idle link to the replica, or a new one. Call [#serve] next.
  ///
  /// @throws IOException when the node has no descriptor left
  static HttpLink to(HttpRelay relay, Replica replica) throws IOException {
    var idle = relay.idleLinks.get(replica);
    return idle == null ? new HttpLink(relay, replica) : idle;
  }

  /// Connects if necessary, and from then on reports to `next`.
  void serve(HttpExchange next) {
    exchange = next;
    if (channel.isActive()) {
      stopWaiting();
      next.connected(this);
      return;
    }
    var decoder =
        new HttpResponseDecoder(HttpRules.limits()) {
          @Override
          protected boolean isContentAlwaysEmpty(HttpMessage message) {
            return HttpRules.hasNoBody(
                exchange == null ? null : exchange.request, (HttpResponse) message);
          }
        };
    timer =
        relay.loop.io.schedule(
            this::broken,
            relay.listener.config.tcp().connectTimeout().toNanos(),
            TimeUnit.NANOSECONDS);
    channel.start(replica.address, decoder, new HttpRequestEncoder(), this);
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    stopWaiting();
    var version = relay.listener.options().getProxyProtocol();
    var _ =
        channel
            .pipeline()
            .firstContext()
            .write(relay.origin.writeHeader(version, channel.alloc().buffer()));
    Objects.requireNonNull(exchange).connected(this);
  }

  /// Keeps the link for the client's next request, if the port has a descriptor to spare.
  void rest() {
    exchange = null;
    if (!relay.listener.tryKeepIdle()) {
      close();
      return;
    }
    relay.idleLinks.put(replica, this);
    channel.config().setAutoRead(true);
    timer = relay.loop.io.schedule(this::close, IDLE_MILLIS_MAX, TimeUnit.MILLISECONDS);
  }

  void close() {
    exchange = null;
    stopWaiting();
    var _ = channel.close();
  }

  private void stopWaiting() {
    if (timer != null) {
      timer.cancel(false);
      timer = null;
    }
    if (relay.idleLinks.remove(replica, this)) {
      relay.listener.endIdle();
    }
  }

  private void broken() {
    var affected = exchange;
    close();
    if (affected != null) {
      affected.broken();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (exchange == null || !exchange.fromReplica(this, message)) {
      ReferenceCountUtil.release(message);
      broken();
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    relay.advance();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext context) {
    relay.advanceLater();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof ChannelInputShutdownEvent) {
      channelRead(context, event);
      relay.advance();
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    relay.report(cause);
    broken();
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    broken();
  }
}
