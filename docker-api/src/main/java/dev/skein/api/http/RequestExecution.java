package dev.skein.api.http;

import static io.netty.handler.codec.http.HttpHeaderNames.CONNECTION;
import static io.netty.handler.codec.http.HttpHeaderNames.CONTENT_LENGTH;
import static io.netty.handler.codec.http.HttpHeaderNames.CONTENT_TYPE;
import static io.netty.handler.codec.http.HttpHeaderNames.TRANSFER_ENCODING;
import static io.netty.handler.codec.http.HttpHeaderNames.UPGRADE;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Answers one request on its own virtual thread. The connection's event loop reports when the
/// client can read more or has gone. A client's departure cancels the request's gRPC calls through
/// their context.
final class RequestExecution implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(RequestExecution.class);

  private final Channel channel;
  private final HttpServer server;
  private final String uri;
  private final HttpMethod method;
  private final HttpVersion version;
  private final RequestHead request;
  private final ByteString body;
  private final boolean keepAlive;
  private final boolean asksUpgrade;
  private final Context.CancellableContext context;

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private volatile boolean clientGone;

  RequestExecution(
      Channel channel,
      HttpServer server,
      HttpRequest head,
      ByteString body,
      @Nullable StreamedBody upload) {
    this.channel = channel;
    this.server = server;
    var isSecure = channel.pipeline().get(SslHandler.class) != null;
    this.request = new RequestHead(head.method().name(), head.uri(), head.headers(), isSecure);
    var client = request.in(ClientIdentity.context(channel));
    this.context = upload == null ? client.withCancellation() : upload.within(client);
    this.uri = head.uri();
    this.method = head.method();
    this.version = head.protocolVersion();
    this.asksUpgrade = head.headers().contains(UPGRADE);
    this.keepAlive = HttpUtil.isKeepAlive(head);
    this.body = body;
  }

  /// Event loop: the connection is closed.
  void clientGone() {
    clientGone = true;
    context.cancel(null);
    writabilityChanged();
  }

  /// Event loop: the channel may have become writable.
  void writabilityChanged() {
    lock.lock();
    try {
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void run() {
    var answered = false;
    try {
      send(answer(), Map.of());
      answered = true;
    } catch (RejectedExecutionException closing) {
      LOG.debug("the server ended before its answer", closing);
    } finally {
      context.cancel(null);
      if (!answered) {
        var _ = channel.close();
      }
    }
  }

  private Response answer() {
    try {
      return context.call(() -> server.responder().answer(request, body));
    } catch (Exception e) {
      var change = !method.equals(HttpMethod.GET) && !method.equals(HttpMethod.HEAD);
      return ErrorResponses.answer(e, change);
    }
  }

  private void send(Response response, Map<String, String> headers) {
    switch (response) {
      case Response.Indexed(var answer, var index) ->
          send(answer, Map.of(Response.INDEX_HEADER, Long.toString(index)));
      case Response.Json json ->
          sendWhole(json.status(), "application/json", json.body() + "\n", headers);
      case Response.Text text -> {
        var all = new HashMap<>(headers);
        all.putAll(text.headers());
        sendWhole(text.status(), "text/plain; charset=utf-8", text.body(), all);
      }
      case Response.Empty empty -> sendWhole(empty.status(), "", "", headers);
      case Response.Stream stream -> sendStream(stream);
      case Response.Upgraded upgraded -> upgrade(upgraded);
      case Response.Socket(var talk) -> hold(talk);
    }
  }

  private void sendWhole(int status, String type, String text, Map<String, String> headers) {
    var bytes = text.getBytes(UTF_8);
    var isHead = method.equals(HttpMethod.HEAD);
    var response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1,
            HttpResponseStatus.valueOf(status),
            isHead ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(bytes));
    headers.forEach((name, value) -> response.headers().set(name, value));
    if (!type.isEmpty() && !response.headers().contains(CONTENT_TYPE)) {
      response.headers().set(CONTENT_TYPE, type);
    }
    // A 204 has no length.
    if (status != HttpResponseStatus.NO_CONTENT.code()) {
      response.headers().set(CONTENT_LENGTH, bytes.length);
    }
    addCommonHeaders(response);
    // One task, because each step from this thread would wake the event loop.
    channel
        .eventLoop()
        .execute(() -> {
          var written = channel.writeAndFlush(response);
          if (!written.isDone()) {
            closeUnlessTaken(written, server.limits().writeTimeout());
          }
          written.addListener(ignored -> finished(written));
        });
  }

  private void closeUnlessTaken(ChannelFuture written, Duration timeout) {
    var timer =
        channel
            .eventLoop()
            .schedule(
                () -> {
                  var _ = channel.close();
                },
                timeout.toNanos(),
                TimeUnit.NANOSECONDS);
    written.addListener(ignored -> timer.cancel(false));
  }

  private void sendStream(Response.Stream stream) {
    var chunked = version.equals(HttpVersion.HTTP_1_1);
    var head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
    stream.headers().forEach((name, value) -> head.headers().set(name, value));
    head.headers().set(CONTENT_TYPE, stream.contentType());
    if (chunked) {
      head.headers().set(TRANSFER_ENCODING, "chunked");
    }
    addCommonHeaders(head);
    var _ = channel.writeAndFlush(head);
    try {
      if (!method.equals(HttpMethod.HEAD)) {
        context.call(() -> {
          stream.body().writeTo(this::write);
          return null;
        });
      }
    } catch (Exception e) {
      if (!clientGone) {
        LOG.warn("the stream {} broke off: {}", uri, e.toString());
      }
      // Omit the last chunk, so that the client notices that the answer is incomplete.
      var _ = channel.close();
      return;
    }
    var written = channel.writeAndFlush(LastHttpContent.EMPTY_LAST_CONTENT);
    written.addListener(ignored -> {
      if (chunked) {
        finished(written);
      } else {
        var _ = channel.close();
      }
    });
  }

  private void upgrade(Response.Upgraded upgraded) {
    var head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
    server.headers().forEach((name, value) -> head.headers().set(name, value));
    head.headers().set(CONTENT_TYPE, upgraded.contentType());
    if (asksUpgrade) {
      head.setStatus(HttpResponseStatus.SWITCHING_PROTOCOLS);
      head.headers().set(CONNECTION, "Upgrade").set(UPGRADE, "tcp");
    }
    try (var raw = HijackedConnection.after(head, channel)) {
      context.call(() -> {
        upgraded.dialogue().hold(raw, bytes -> writeRaw(raw, bytes));
        return null;
      });
    } catch (Exception e) {
      if (!clientGone) {
        LOG.warn("the upgraded connection {} broke off: {}", uri, e.toString());
      }
    }
  }

  private void hold(WebSocket.Talk talk) {
    try (var socket = WebSocket.accept(request, channel)) {
      context.call(() -> {
        talk.hold(socket);
        return null;
      });
    } catch (IOException gone) {
      LOG.debug("a WebSocket broke off", gone);
    } catch (Exception e) {
      LOG.error("a WebSocket failed unexpectedly", e);
    }
  }

  private void writeRaw(HijackedConnection raw, byte[] bytes)
      throws IOException, InterruptedException {
    raw.awaitHeadRead();
    writeInTurn(Unpooled.wrappedBuffer(bytes));
  }

  private void write(byte[] bytes) throws IOException, InterruptedException {
    writeInTurn(new DefaultHttpContent(Unpooled.wrappedBuffer(bytes)));
  }

  private void writeInTurn(Object part) throws IOException, InterruptedException {
    lock.lock();
    try {
      while (!clientGone && !channel.isWritable()) {
        changed.await();
      }
    } finally {
      lock.unlock();
    }
    if (clientGone) {
      throw new IOException("the client is gone");
    }
    channel.writeAndFlush(part).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
  }

  private void addCommonHeaders(HttpResponse response) {
    server.headers().forEach((name, value) -> response.headers().set(name, value));
    if (!keepAlive) {
      response.headers().set(CONNECTION, "close");
    } else if (!version.equals(HttpVersion.HTTP_1_1)) {
      response.headers().set(CONNECTION, "keep-alive");
    }
  }

  private void finished(ChannelFuture written) {
    if (!keepAlive || !written.isSuccess()) {
      var _ = channel.close();
    } else {
      channel.pipeline().fireUserEventTriggered(HttpConnection.ANSWERED);
    }
  }
}
