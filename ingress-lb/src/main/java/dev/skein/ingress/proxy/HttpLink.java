package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.util.ReferenceCountUtil;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A connection to a replica for the requests of one client. Confined to its event loop.
final class HttpLink extends ChannelInboundHandlerAdapter {
  /// Shorter than the keep-alive time of common servers (2 s and more), so that no request meets a
  /// connection that its server is closing.
  private static final long IDLE_MILLIS_MAX = 1_000;

  final DuplexChannel channel;
  private final HttpRelay relay;
  private final Replica replica;
  private @Nullable HttpExchange exchange;
  private @Nullable Future<?> expiry;

  private HttpLink(HttpRelay relay, Replica replica) {
    this.relay = relay;
    this.replica = replica;
    this.channel = relay.loop.transport.channel();
  }

  /// The client's idle link to the replica, or a new one. Call [#serve] next.
  ///
  /// @throws ChannelException when the node has no descriptor left
  static HttpLink to(HttpRelay relay, Replica replica) {
    var idle = relay.idleLinks.get(replica);
    return idle == null ? new HttpLink(relay, replica) : idle;
  }

  /// Connects if necessary, and from then on reports to `next`.
  void serve(HttpExchange next) {
    exchange = next;
    if (expiry != null) {
      endIdle();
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
    channel
        .config()
        .setConnectTimeoutMillis((int) relay.listener.config.tcp().connectTimeout().toMillis());
    relay.register(
        channel, relay.listener.counters.bytesToClients, decoder, new HttpRequestEncoder(), this);
    var _ = channel.connect(replica.address).addListener(attempt -> attempted(attempt.isSuccess()));
  }

  private void attempted(boolean connected) {
    var waiting = exchange;
    if (waiting == null || !connected) {
      broken();
      return;
    }
    var version = relay.listener.options().getProxyProtocol();
    var _ =
        channel
            .pipeline()
            .firstContext()
            .write(relay.origin.writeHeader(version, channel.alloc().buffer()));
    waiting.connected(this);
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
    expiry = relay.loop.io.schedule(this::close, IDLE_MILLIS_MAX, TimeUnit.MILLISECONDS);
  }

  void close() {
    exchange = null;
    endIdle();
    var _ = channel.close();
  }

  private void endIdle() {
    if (expiry != null) {
      expiry.cancel(false);
      expiry = null;
      relay.idleLinks.remove(replica);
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
