package dev.skein.api.http;

import static io.netty.handler.codec.http.HttpHeaderNames.CONNECTION;
import static io.netty.handler.codec.http.HttpHeaderNames.CONTENT_LENGTH;
import static io.netty.handler.codec.http.HttpHeaderNames.CONTENT_TYPE;
import static io.netty.handler.codec.http.HttpHeaderNames.EXPECT;
import static io.netty.handler.codec.http.HttpHeaderNames.HOST;
import static io.netty.handler.codec.http.HttpHeaderNames.TRANSFER_ENCODING;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.unix.DomainSocketChannel;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.util.ReferenceCountUtil;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One client's connection: assembles requests and has them answered in order, one at a time. It
/// keeps reading meanwhile, to notice when the client goes. A client that closes only its sending
/// side still gets its answers. Owned by the connection's event loop.
final class HttpConnection extends ChannelInboundHandlerAdapter {
  /// Fired through the pipeline once an answer is written.
  static final Object ANSWERED = new Object();

  private static final Logger LOG = LoggerFactory.getLogger(HttpConnection.class);

  /// Maximum queued parts of pipelined requests; reading pauses until they are processed.
  private static final int MAX_BACKLOG = 64;

  /// Maximum unanswered requests before the codec closes the connection. Reading pauses much
  /// earlier, but a single read of 64 KiB can hold about 4,000 requests.
  static final int MAX_PIPELINED = 8_192;

  /// How long to keep reading and dropping a refused request: closing at once would reset the
  /// connection before the client reads the reason.
  private static final long LINGER_MS = 1_000;

  /// How often a client that sends no more is checked for having gone.
  private static final long PROBE_SECONDS = 1;

  /// TCP does not tell a client that sends no more from one that has gone. Both get this long.
  private static final long HALF_CLOSED_TCP_SECONDS = 10;

  private final HttpServer server;
  private final RequestDeadline deadline;
  private final Deque<HttpObject> backlog = new ArrayDeque<>();
  private ByteArrayOutputStream body = new ByteArrayOutputStream();
  private long reservedBytes;
  private @Nullable HttpRequest head;
  private @Nullable RequestExecution exchange;

  /// Set until the last part of its body has arrived, which may be after the answer.
  private @Nullable StreamedBody upload;

  private boolean refused;
  private boolean inputEnded;

  HttpConnection(HttpServer server, RequestDeadline deadline) {
    this.server = server;
    this.deadline = deadline;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    var part = (HttpObject) message;
    if (exchange == null || upload != null) {
      receive(ctx, part);
      return;
    }
    backlog.add(part);
    if (backlog.size() >= MAX_BACKLOG || AnonymousConnections.has(ctx.channel())) {
      ctx.channel().config().setAutoRead(false);
    }
  }

  private void receive(ChannelHandlerContext ctx, HttpObject part) {
    try {
      if (refused) {
        return;
      }
      if (upload != null && part instanceof HttpContent content) {
        receiveUpload(upload, content);
        return;
      }
      // The codec rejects some of these as malformed, which would not name the cause.
      if (part instanceof HttpRequest request && !isFramed(request.headers())) {
        head = request;
        refuse(
            ctx,
            HttpResponseStatus.NOT_IMPLEMENTED,
            "unsupported transfer encoding, use chunked: "
                + String.join(", ", request.headers().getAll(TRANSFER_ENCODING)));
        return;
      }
      if (part.decoderResult().isFailure()) {
        refuseMalformed(ctx, part.decoderResult().cause());
        return;
      }
      if (part instanceof HttpRequest request) {
        receiveHead(ctx, request);
        if (!refused && StreamedBody.isOne(request)) {
          upload = new StreamedBody(ctx.channel(), server.limits().idleTimeout());
          answer(ctx, request);
        }
      }
      if (part instanceof HttpContent content && !refused) {
        receiveContent(ctx, content);
      }
    } finally {
      ReferenceCountUtil.release(part);
    }
  }

  private void receiveHead(ChannelHandlerContext ctx, HttpRequest request) {
    head = request;
    if (!server.admit(ctx.channel(), request)) {
      refuseBeyondShare(ctx);
    } else if (request.protocolVersion().majorVersion() != 1) {
      refuse(
          ctx,
          HttpResponseStatus.HTTP_VERSION_NOT_SUPPORTED,
          "only HTTP/1.1 is spoken here, not " + request.protocolVersion());
    } else if (request.headers().getAll(HOST).size() > 1) {
      refuse(ctx, HttpResponseStatus.BAD_REQUEST, "more than one Host header");
    } else if (HttpUtil.getContentLength(request, 0L) > server.limits().maxBodyBytes()
        && !StreamedBody.isOne(request)) {
      refuseTooLarge(ctx);
    } else if (HttpUtil.is100ContinueExpected(request)) {
      var _ =
          ctx.writeAndFlush(
              new DefaultFullHttpResponse(
                  HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE, Unpooled.EMPTY_BUFFER));
    } else if (request.headers().contains(EXPECT)
        // Older clients don't wait for the answer.
        && request.protocolVersion().compareTo(HttpVersion.HTTP_1_1) >= 0) {
      refuse(
          ctx,
          HttpResponseStatus.EXPECTATION_FAILED,
          "unknown expectation: " + request.headers().get(EXPECT));
    }
  }

  /// Whether the end of the request's body is certain. A proxy may frame another transfer encoding
  /// differently, which would allow request smuggling.
  private static boolean isFramed(HttpHeaders headers) {
    var encodings = headers.getAll(TRANSFER_ENCODING);
    return encodings.isEmpty()
        || (encodings.size() == 1 && encodings.getFirst().equalsIgnoreCase("chunked"));
  }

  private void receiveContent(ChannelHandlerContext ctx, HttpContent content) {
    var request = head;
    if (request == null) {
      return;
    }
    var bytes = content.content().readableBytes();
    if (body.size() + bytes > server.limits().maxBodyBytes()) {
      refuseTooLarge(ctx);
      return;
    }
    // A new token may have reached this manager only since the head.
    if (AnonymousConnections.has(ctx.channel())
        && body.size() + bytes > AnonymousConnections.BODY_BYTES_MAX) {
      if (!server.admit(ctx.channel(), request)) {
        refuseBeyondShare(ctx);
        return;
      }
      if (AnonymousConnections.has(ctx.channel())) {
        refuse(
            ctx,
            HttpResponseStatus.UNAUTHORIZED,
            "the token is missing, unknown, revoked or expired: without one, a body may have "
                + AnonymousConnections.BODY_BYTES_MAX
                + " bytes");
        return;
      }
    }
    if (bytes > 0) {
      if (!server.reserveBody(bytes)) {
        refuse(
            ctx,
            HttpResponseStatus.SERVICE_UNAVAILABLE,
            "too many large requests at once: try again");
        return;
      }
      reservedBytes += bytes;
      var copy = new byte[bytes];
      content.content().readBytes(copy);
      body.writeBytes(copy);
    }
    if (content instanceof LastHttpContent) {
      answer(ctx, request);
    }
  }

  private void receiveUpload(StreamedBody open, HttpContent content) {
    open.add(content.content());
    if (content instanceof LastHttpContent) {
      endUpload(content.decoderResult().isSuccess());
    }
  }

  private void endUpload(boolean whole) {
    if (upload != null) {
      upload.end(whole);
      upload = null;
    }
  }

  private void answer(ChannelHandlerContext ctx, HttpRequest request) {
    deadline.requestReceived();
    head = null;
    var answering =
        new RequestExecution(
            ctx.channel(), server, request, ByteString.copyFrom(body.toByteArray()), upload);
    body = new ByteArrayOutputStream();
    exchange = answering;
    Thread.ofVirtual()
        .name("api-request")
        // A failure closes only the request's own connection.
        .uncaughtExceptionHandler((_, bug) -> LOG.error("a request failed unexpectedly", bug))
        .start(answering);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ANSWERED) {
      answered(ctx);
    } else if (event instanceof ChannelInputShutdownEvent) {
      inputEnded = true;
      endUpload(false);
      awaitDeparture(ctx);
    } else if (event == RequestDeadline.Expired.IDLE) {
      var _ = ctx.close();
    } else if (event == RequestDeadline.Expired.INCOMPLETE_REQUEST) {
      refuse(
          ctx,
          HttpResponseStatus.REQUEST_TIMEOUT,
          "the request did not arrive within " + server.limits().requestTimeout());
    } else {
      ctx.fireUserEventTriggered(event);
    }
  }

  /// Closes the connection of a client that sends no more, once it waits for no answer.
  private void awaitDeparture(ChannelHandlerContext ctx) {
    if (exchange == null
        || (ctx.channel() instanceof DomainSocketChannel unix && UnixPeer.isGone(unix))) {
      var _ = ctx.close();
    } else if (ctx.channel() instanceof DomainSocketChannel) {
      var _ = ctx.executor().schedule(() -> awaitDeparture(ctx), PROBE_SECONDS, TimeUnit.SECONDS);
    } else {
      var _ =
          ctx.executor()
              .schedule(() -> closeUnlessUpgraded(ctx), HALF_CLOSED_TCP_SECONDS, TimeUnit.SECONDS);
    }
  }

  private static void closeUnlessUpgraded(ChannelHandlerContext ctx) {
    if (ctx.pipeline().get(HijackedConnection.class) == null) {
      var _ = ctx.close();
    }
  }

  private void answered(ChannelHandlerContext ctx) {
    exchange = null;
    releaseBody();
    for (var part = backlog.poll(); part != null; part = backlog.poll()) {
      receive(ctx, part);
      if (exchange != null && upload == null) {
        return;
      }
    }
    if (inputEnded) {
      endUpload(false);
    }
    if (exchange != null) {
      return;
    }
    if (inputEnded) {
      var _ = ctx.close();
      return;
    }
    deadline.awaitRequest(ctx.pipeline().context(deadline), head != null);
    ctx.channel().config().setAutoRead(true);
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (exchange != null) {
      exchange.writabilityChanged();
    }
    ctx.fireChannelWritabilityChanged();
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (exchange != null) {
      exchange.clientGone();
    }
    endUpload(false);
    releaseBody();
    backlog.forEach(ReferenceCountUtil::release);
    backlog.clear();
    ctx.fireChannelInactive();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    switch (cause) {
      // The client's fault: a reset, or a refused TLS handshake.
      case IOException e -> LOG.debug("connection lost: {}", e.toString());
      // Anybody could fill the log, and the message may quote a token that was sent without TLS.
      case DecoderException _ when AnonymousConnections.has(ctx.channel()) ->
          LOG.debug("connection refused");
      case DecoderException e -> LOG.info("connection refused: {}", e.getMessage());
      default -> LOG.error("a connection failed unexpectedly", cause);
    }
    var _ = ctx.close();
  }

  private void releaseBody() {
    server.releaseBody(reservedBytes);
    reservedBytes = 0;
  }

  private void refuseMalformed(ChannelHandlerContext ctx, Throwable cause) {
    switch (cause) {
      case TooLongHttpLineException _ ->
          refuse(ctx, HttpResponseStatus.REQUEST_URI_TOO_LONG, "the request line is too long");
      case TooLongHttpHeaderException _ ->
          refuse(
              ctx,
              HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE,
              "the request's header is too large");
      default -> refuse(ctx, HttpResponseStatus.BAD_REQUEST, "malformed HTTP request");
    }
  }

  private void refuseBeyondShare(ChannelHandlerContext ctx) {
    var message =
        "a user may have " + AnonymousConnections.USER_CONNECTIONS_MAX + " connections: close some";
    refuse(ctx, HttpResponseStatus.TOO_MANY_REQUESTS, message);
  }

  private void refuseTooLarge(ChannelHandlerContext ctx) {
    refuse(
        ctx,
        HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE,
        "the request's body is larger than " + server.limits().maxBodyBytes() + " bytes");
  }

  private void refuse(ChannelHandlerContext ctx, HttpResponseStatus status, String message) {
    refused = true;
    deadline.requestReceived();
    releaseBody();
    body = new ByteArrayOutputStream();
    var json = ((Response.Json) Response.error(status.code(), message)).body() + "\n";
    var response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1, status, Unpooled.wrappedBuffer(json.getBytes(UTF_8)));
    response.headers().set(CONTENT_TYPE, "application/json");
    response.headers().set(CONTENT_LENGTH, response.content().readableBytes());
    response.headers().set(CONNECTION, "close");
    server.headers().forEach((name, value) -> response.headers().set(name, value));
    ctx.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    var _ =
        ctx.executor()
            .schedule(
                () -> {
                  var _ = ctx.close();
                },
                LINGER_MS,
                TimeUnit.MILLISECONDS);
  }
}
