package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.socket.Origin;
import dev.skein.ingress.socket.StreamSocket;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// One client connection of a port with `app=http`: its requests go to replicas one after another.
///
/// The client is read only while none of its input waits, and a replica only while the client takes
/// bytes. Confined to its event loop.
final class HttpRelay extends ChannelInboundHandlerAdapter {
  /// How long input is discarded after the last answer. Closing with unread bytes would send a
  /// reset, which could overtake the answer.
  private static final long LINGER_SECONDS = 5;

  /// How long a client may take for a request's head, or leave an answer unread. Replicas can't
  /// limit that: they don't see such clients. Longer than load balancers keep idle connections (60
  /// s).
  private static final long STALL_NANOS_MAX = TimeUnit.SECONDS.toNanos(75);

  final TcpListener listener;
  final MeshLoop loop;
  final PipelineSocket client;
  final Origin origin;
  final Map<Replica, HttpLink> idleLinks = new HashMap<>();

  /// Parts of requests, bytes after an upgrade, and the event for the input's end.
  private final ArrayDeque<Object> input = new ArrayDeque<>();

  private @Nullable HttpExchange exchange;
  private @Nullable Future<?> linger;
  private boolean finished;
  private long progressNanos;

  HttpRelay(TcpListener listener, MeshLoop loop, StreamSocket socket, Origin origin) {
    this.listener = listener;
    this.loop = loop;
    this.client = new PipelineSocket(loop, socket, listener.counters.bytesFromClients);
    this.origin = origin;
  }

  void start() {
    var encoder =
        new HttpResponseEncoder() {
          @Override
          protected boolean isContentAlwaysEmpty(HttpResponse response) {
            return HttpRules.hasNoBody(exchange == null ? null : exchange.request, response);
          }
        };
    progressed();
    loop.watch(this);
    var _ = client.closeFuture().addListener(_ -> closed());
    client.start(null, new HttpRequestDecoder(HttpRules.limits()), encoder, this);
  }

  /// Does all that is possible now: begins the next request, and moves bytes both ways.
  void advance() {
    client.flush();
    if (exchange == null && !input.isEmpty() && client.isWritable()) {
      begin(input.remove());
    }
    if (exchange != null) {
      exchange.forward(input);
    }
    client.config().setAutoRead(input.isEmpty());
  }

  /// For events that arrive in the middle of a write.
  void advanceLater() {
    loop.execute(this::advance);
  }

  private void begin(Object first) {
    if (first instanceof ChannelInputShutdownEvent) {
      finish();
    } else if (first instanceof HttpRequest request
        && request.decoderResult().isSuccess()
        && HttpRules.isValid(request)) {
      exchange = new HttpExchange(this, request);
      exchange.connect();
    } else {
      ReferenceCountUtil.release(first);
      fail(HttpResponseStatus.BAD_REQUEST);
    }
  }

  /// Ends the current exchange after its whole answer.
  void exchanged(boolean keepAlive) {
    endExchange();
    if (!keepAlive || listener.isClosed()) {
      finish();
    }
  }

  /// Answers with an error; resets the connection if another answer has begun.
  void fail(HttpResponseStatus status) {
    if (exchange == null || !exchange.hasAnswered()) {
      client.send(HttpRules.error(status));
      finish();
    } else {
      client.reset();
    }
  }

  /// Ends the connection if its port is closed and no request is under way.
  void leaveClosedPort() {
    if (listener.isClosed() && exchange == null && !finished) {
      finish();
    }
  }

  /// Ends the connection if the mesh has waited too long for the client.
  void endIfStalled(long nowNanos) {
    if (nowNanos - progressNanos < STALL_NANOS_MAX) {
      return;
    }
    if (finished || !client.isWritable()) {
      client.reset();
    } else if (exchange == null) {
      finish();
    }
  }

  private void progressed() {
    progressNanos = loop.nanoTime.getAsLong();
  }

  void close() {
    var _ = client.close();
  }

  private void finish() {
    release();
    client.config().setAutoRead(true);
    client.shutdownOutput(
        () -> {
          if (client.isInputShutdown()) {
            close();
          } else {
            linger = loop.io.schedule(this::close, LINGER_SECONDS, TimeUnit.SECONDS);
          }
        });
  }

  private void closed() {
    release();
    if (linger != null) {
      linger.cancel(false);
    }
    loop.httpClients.remove(this);
    listener.ended();
  }

  private void release() {
    finished = true;
    endExchange();
    List.copyOf(idleLinks.values()).forEach(HttpLink::close);
    input.forEach(ReferenceCountUtil::release);
    input.clear();
  }

  private void endExchange() {
    progressed();
    if (exchange != null) {
      exchange.end();
      exchange = null;
    }
  }

  /// Logs a failure, unless it is only a broken connection.
  void report(Throwable cause) {
    if (!(cause instanceof IOException)) {
      listener.warn("an HTTP connection failed", cause);
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (finished) {
      ReferenceCountUtil.release(message);
    } else {
      input.add(message);
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    advance();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext context) {
    progressed();
    advanceLater();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof ChannelInputShutdownEvent) {
      channelRead(context, event);
      advance();
      if (linger != null) {
        close();
      }
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    report(cause);
    close();
  }
}
