package dev.skein.ingress.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.util.AsciiString;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A client that speaks HTTP/1.1, one request after another, or whose bytes are passed through.
final class Http1Client extends ChannelInboundHandlerAdapter
    implements ClientConnection.Protocol, Downstream {
  /// Decoded parts take many times the memory of their bytes.
  private static final int WAITING_PARTS_MAX = 64;

  private final ClientConnection connection;
  private final PipelineSocket socket;
  private final ArrayDeque<Object> input = new ArrayDeque<>(4);
  private @Nullable Decoder decoder;
  private @Nullable Exchange exchange;
  private boolean keepAlive;

  Http1Client(ClientConnection connection) {
    this.connection = connection;
    this.socket = connection.socket;
  }

  void start(ChannelHandler detector) {
    decoder = new Decoder();
    var encoder =
        new HttpResponseEncoder() {
          @Override
          protected boolean isContentAlwaysEmpty(HttpResponse response) {
            return HopByHopRules.hasNoBody(exchange == null ? null : exchange.request, response);
          }
        };
    connection.switchProtocol(this, detector, decoder, encoder, this);
  }

  void tunnel(ChannelHandler detector, BackendService target) {
    var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.CONNECT, "");
    var tunnel = new Exchange(connection, this, request);
    exchange = tunnel;
    connection.switchProtocol(this, detector, this);
    tunnel.sendTo(target);
  }

  void removeDecoder() {
    var removed = decoder;
    decoder = null;
    socket.pipeline().remove(Objects.requireNonNull(removed));
  }

  private void advance() {
    if (exchange == null && !input.isEmpty() && socket.isWritable()) {
      next(input.remove());
    }
    if (exchange != null) {
      exchange.advance();
    } else {
      pace(input.isEmpty());
    }
  }

  private void next(Object first) {
    if (first instanceof ChannelInputShutdownEvent) {
      connection.finish();
    } else if (first instanceof HttpRequest request
        && request.decoderResult().isSuccess()
        && HopByHopRules.isValid(request)) {
      boolean room = connection.share.tryReclaim();
      if (!room && connection.port() == null) {
        connection.loop.quota.refused("connections");
      }
      keepAlive = room && HopByHopRules.isHttp11(request) && HttpUtil.isKeepAlive(request);
      exchange = new Exchange(connection, this, request);
      exchange.start(room);
    } else {
      var cause = first instanceof HttpObject part ? part.decoderResult().cause() : null;
      ReferenceCountUtil.release(first);
      if (connection.port() == null && cause instanceof TooLongHttpLineException) {
        refuse("size", HttpResponseStatus.REQUEST_URI_TOO_LONG);
      } else if (connection.port() == null && cause instanceof TooLongHttpHeaderException) {
        refuse("size", HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE);
      } else {
        refuse("malformed", HttpResponseStatus.BAD_REQUEST);
      }
    }
  }

  private void refuse(String reason, HttpResponseStatus status) {
    connection.refused(reason, status);
    var page = connection.error(status, null);
    page.headers().set(HopByHopRules.CONNECTION, HttpHeaderValues.CLOSE);
    socket.send(page);
    connection.finish();
  }

  @Override
  public ArrayDeque<Object> input() {
    return input;
  }

  @Override
  public void interim(HttpResponse response) {
    socket.send(response);
    socket.send(LastHttpContent.EMPTY_LAST_CONTENT);
  }

  @Override
  public void begin(HttpMessage head, boolean last) {
    var current = Objects.requireNonNull(exchange);
    head.setProtocolVersion(HttpVersion.HTTP_1_1);
    keepAlive &= current.isRequestRead() && !connection.isLeaving() && HttpUtil.isKeepAlive(head);
    if (!keepAlive) {
      head.headers().set(HopByHopRules.CONNECTION, HttpHeaderValues.CLOSE);
    }
    if (HopByHopRules.isHttp11(current.request)
        && HopByHopRules.endsByClose(current.request, (HttpResponse) head)) {
      HttpUtil.setTransferEncodingChunked(head, true);
    }
    socket.send(head);
  }

  @Override
  public void send(Object part) {
    socket.send(part);
  }

  @Override
  public boolean isWritable() {
    return socket.isWritable();
  }

  @Override
  public void pace(boolean more) {
    if (!connection.isFinished()) {
      boolean undecoded = decoder != null && decoder.paused;
      socket.config().setAutoRead(more && !undecoded);
      if (more && undecoded) {
        socket.after(0, this::resumeDecoder);
      }
    }
  }

  private void resumeDecoder() {
    if (decoder != null && decoder.paused && !connection.isFinished()) {
      decoder.resume();
      advance();
    }
  }

  @Override
  public void answered() {
    exchange = null;
    if (!keepAlive) {
      connection.finish();
    } else if (input.isEmpty()) {
      pace(true);
    } else {
      // Other clients come before the next pipelined request.
      socket.after(0, this::advance);
    }
  }

  @Override
  public void abort(boolean unprocessed) {
    socket.reset();
  }

  @Override
  public void check(long nowNanos) {
    if (exchange != null) {
      exchange.check(nowNanos);
    } else if (!socket.isWritable()) {
      connection.used();
    } else if (decoder != null && decoder.isSlow(nowNanos) && connection.port() == null) {
      refuse("slow", HttpResponseStatus.REQUEST_TIMEOUT);
    } else if (input.isEmpty() && connection.hasIdled(nowNanos)) {
      connection.finish();
    } else {
      connection.share.lend();
    }
  }

  @Override
  public void end() {
    if (exchange != null) {
      exchange.cancel();
    }
    input.forEach(ReferenceCountUtil::release);
    input.clear();
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (connection.isFinished()) {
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
    socket.soon(this::advance);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof ChannelInputShutdownEvent) {
      channelRead(context, event);
      advance();
    }
  }

  /// Decodes no further than one waiting request, and charges the quota for large heads.
  private final class Decoder extends HttpRequestDecoder {
    private boolean paused;

    /// Whether a head has begun and not ended.
    private boolean partial;

    private long partialSinceNanos;
    private int headBytes;

    /// The most that a head has needed; the decoder keeps a buffer of that size.
    private int units;

    Decoder() {
      super(HopByHopRules.limits());
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
        throws Exception {
      paused = input.size() >= WAITING_PARTS_MAX || input.peekLast() instanceof LastHttpContent;
      if (paused || connection.isFinished()) {
        return;
      }
      int start = in.readerIndex();
      super.decode(context, in, out);
      if (out.isEmpty() || out.getFirst() instanceof HttpRequest) {
        headBytes += in.readerIndex() - start;
      }
      charge(headBytes + (out.isEmpty() ? in.readableBytes() : 0));
      if (!out.isEmpty()) {
        headBytes = 0;
      } else if (!partial) {
        partialSinceNanos = connection.loop.now();
      }
      partial = out.isEmpty();
    }

    @Override
    protected String splitSecondWordInitialLine(byte[] line, int start, int length) {
      var target = HopByHopRules.inAscii(super.splitSecondWordInitialLine(line, start, length));
      headBytes += target.length() - length;
      return target;
    }

    @Override
    protected AsciiString splitHeaderName(byte[] line, int start, int length) {
      headBytes += ClientQuota.FIELD_BYTES;
      return super.splitHeaderName(line, start, length);
    }

    private void charge(int bytes) {
      int more = bytes / ClientQuota.UNIT_BYTES - units;
      if (more > 0 && connection.share.tryTake(more)) {
        units += more;
      } else if (more > 0 && exchange == null) {
        refuse("memory", HttpResponseStatus.SERVICE_UNAVAILABLE);
      } else if (more > 0) {
        socket.reset();
      }
    }

    void resume() {
      try {
        channelRead(socket.pipeline().context(this), Unpooled.EMPTY_BUFFER);
      } catch (Exception e) {
        socket.pipeline().fireExceptionCaught(e);
      }
    }

    boolean isSlow(long nowNanos) {
      return partial
          && Math.min(nowNanos - partialSinceNanos, connection.idleNanos(nowNanos))
              > ClientConnection.HEAD_NANOS;
    }
  }
}
