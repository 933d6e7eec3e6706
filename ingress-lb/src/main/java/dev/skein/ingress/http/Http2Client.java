package dev.skein.ingress.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/// A client that speaks HTTP/2.
final class Http2Client extends Http2Endpoint<Http2Client.Request>
    implements ClientConnection.Protocol {
  private static final int WINDOW_BYTES = 1024 * 1024;

  /// Frames that serve no request, in a row and between two sweeps.
  private static final int IDLE_FRAMES_MAX = 500;

  /// How long a client has to confirm the first GOAWAY.
  private static final long GOAWAY_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final ClientConnection connection;
  private final Set<Request> requests = new HashSet<>();
  private int idleFrames;
  private long creditNanos;
  private long goAwayNanos;
  private boolean lastStreamNamed;

  Http2Client(ClientConnection connection) {
    super(connection.loop, connection.socket, true, WINDOW_BYTES);
    this.connection = connection;
    creditNanos = loop.now();
    // Each stream takes its own.
    connection.share.lend();
  }

  void start(ChannelHandler detector) {
    // Heads and acknowledgements have no flow control, so a client that reads none is not read.
    var pacer =
        new ChannelInboundHandlerAdapter() {
          @Override
          public void channelWritabilityChanged(ChannelHandlerContext context) {
            socket.config().setAutoRead(socket.isWritable() || connection.isFinished());
          }
        };
    connection.switchProtocol(this, detector, codec, pacer);
  }

  @Override
  void headers(Http2Stream stream, Http2Headers headers, boolean last) throws Http2Exception {
    idleFrames = 0;
    var request = of(stream);
    if (request != null) {
      request.trailers(headers);
      return;
    }
    if (!Http2Messages.hasRequestPseudoHeaders(headers)) {
      loop.quota.refused("malformed");
      throw Http2Exception.streamError(stream.id(), Http2Error.PROTOCOL_ERROR, "pseudo-headers");
    }
    int units = 1 + Http2Messages.heapBytes(headers) / ClientQuota.UNIT_BYTES;
    // Netty applies the limit on streams only after the client has acknowledged it.
    if (connection.isFinished()
        || state.numActiveStreams() > STREAMS_MAX
        || !connection.share.tryTake(units)) {
      loop.quota.refused("streams");
      throw Http2Exception.streamError(stream.id(), Http2Error.REFUSED_STREAM, "too many streams");
    }
    request = new Request(units);
    request.attach(stream);
    requests.add(request);
    request.start(headers, last);
  }

  @Override
  void failed(Http2Exception cause) {
    loop.quota.refused(cause.error() == Http2Error.ENHANCE_YOUR_CALM ? "flood" : "malformed");
  }

  @Override
  public void check(long nowNanos) {
    idleFrames = 0;
    if (!socket.isWritable() || socket.hasBacklog()) {
      // The limit for the whole connection applies.
      creditNanos = nowNanos;
    }
    if (!requests.isEmpty()) {
      List.copyOf(requests).forEach(each -> each.check(nowNanos));
    }
    if (state.goAwaySent()) {
      if (nowNanos - goAwayNanos > GOAWAY_NANOS) {
        nameLastStream();
      }
      if (lastStreamNamed && requests.isEmpty()) {
        connection.finish();
      }
    } else if (connection.isLeaving() || (requests.isEmpty() && connection.hasIdled(nowNanos))) {
      // Streams that are on their way are still served (RFC 9113, 6.8).
      goAwayNanos = nowNanos;
      goAway(Integer.MAX_VALUE);
      var _ = codec.encoder().writePing(context(), false, 0, context().newPromise());
    }
  }

  private void nameLastStream() {
    if (!lastStreamNamed) {
      lastStreamNamed = true;
      goAway(state.remote().lastStreamCreated());
    }
  }

  private void goAway(int lastStream) {
    var _ =
        codec.goAway(
            context(),
            lastStream,
            Http2Error.NO_ERROR.code(),
            Unpooled.EMPTY_BUFFER,
            context().newPromise());
    socket.flushSoon();
  }

  @Override
  public void end() {
    List.copyOf(requests).forEach(Request::drop);
  }

  private void idleFrame() throws Http2Exception {
    if (++idleFrames > IDLE_FRAMES_MAX) {
      throw Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too many control frames");
    }
  }

  @Override
  public void onPingAckRead(ChannelHandlerContext context, long data) throws Http2Exception {
    idleFrame();
    if (state.goAwaySent()) {
      nameLastStream();
    }
  }

  @Override
  public void onPingRead(ChannelHandlerContext context, long data) throws Http2Exception {
    idleFrame();
  }

  @Override
  public void onSettingsRead(ChannelHandlerContext context, Http2Settings settings)
      throws Http2Exception {
    idleFrame();
    super.onSettingsRead(context, settings);
  }

  @Override
  public void onPriorityRead(
      ChannelHandlerContext context, int id, int dependency, short weight, boolean exclusive)
      throws Http2Exception {
    idleFrame();
  }

  @Override
  public void onWindowUpdateRead(ChannelHandlerContext context, int id, int increment) {
    creditNanos = loop.now();
  }

  final class Request extends Http2Endpoint<Request>.Stream implements Downstream {
    private final ArrayDeque<Object> input = new ArrayDeque<>(2);
    private final int units;
    private long sentNanos;

    Request(int units) {
      this.units = units;
      sentNanos = loop.now();
    }

    void start(Http2Headers headers, boolean last) {
      inputEnded = last;
      var request = Http2Messages.request(headers, last);
      if (request == null) {
        connection.refused("malformed", HttpResponseStatus.BAD_REQUEST);
        var page = connection.error(HttpResponseStatus.BAD_REQUEST, null);
        begin(page, false);
        send(page);
        answered();
        return;
      }
      if (last) {
        input.add(LastHttpContent.EMPTY_LAST_CONTENT);
      }
      exchange = new Exchange(connection, this, request);
      exchange.start(true);
    }

    void trailers(Http2Headers headers) {
      inputEnded = true;
      if (exchange != null) {
        input.add(Http2Messages.trailers(headers));
        advance();
      }
    }

    /// Joins the bytes that wait, so that tiny frames take no more memory than large ones.
    @Override
    void data(ByteBuf data, boolean last) {
      idleFrames = 0;
      if (input.peekLast() instanceof HttpContent waiting) {
        waiting.content().writeBytes(data);
      } else if (data.isReadable()) {
        input.add(
            new DefaultHttpContent(socket.alloc().buffer(data.readableBytes()).writeBytes(data)));
      }
      if (last) {
        input.add(LastHttpContent.EMPTY_LAST_CONTENT);
      }
      advance();
    }

    @Override
    public ArrayDeque<Object> input() {
      return input;
    }

    @Override
    public void interim(HttpResponse response) {
      HopByHopRules.removeHopHeaders(response);
      begin(response, false);
    }

    @Override
    public void begin(HttpMessage head, boolean last) {
      if (isOpen()) {
        write(Http2Messages.headers((HttpResponse) head), last);
      }
    }

    @Override
    public void send(Object part) {
      idleFrames = 0;
      sentNanos = loop.now();
      super.send(part);
    }

    @Override
    public void answered() {
      drop();
      if (!inputEnded && lastWrite != null) {
        // Asks for no more of the request, and leaves the answer valid (RFC 9113, 8.1).
        var _ = lastWrite.addListener(_ -> socket.soon(() -> reset(Http2Error.NO_ERROR)));
      }
    }

    @Override
    public void abort(boolean unprocessed) {
      drop();
      reset(unprocessed ? Http2Error.REFUSED_STREAM : Http2Error.INTERNAL_ERROR);
    }

    void check(long nowNanos) {
      // A closed window stops the replica's answer, even if none of its bytes wait here.
      if (!isOpen() || (isWritable() && !hasUnsent())) {
        sentNanos = nowNanos;
      }
      long unread = nowNanos - sentNanos;
      if (!loop.hasShortage()) {
        unread = Math.min(unread, nowNanos - creditNanos);
      }
      if (unread > connection.pauseNanos()) {
        abort(false);
      } else if (exchange != null) {
        exchange.check(nowNanos);
      }
    }

    private void drop() {
      if (exchange != null) {
        exchange.cancel();
        exchange = null;
      }
      input.forEach(ReferenceCountUtil::release);
      input.clear();
    }

    @Override
    void closed() {
      drop();
      requests.remove(this);
      connection.share.giveBack(units);
      connection.used();
    }
  }
}
