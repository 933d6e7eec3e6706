package dev.skein.ingress.http;

import dev.skein.ingress.route.RequestIds;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http2.AbstractHttp2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.DefaultHttp2Connection;
import io.netty.handler.codec.http2.DefaultHttp2RemoteFlowController;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2ConnectionEncoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2EventAdapter;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.codec.http2.HttpConversionUtil;
import io.netty.handler.codec.http2.UniformStreamByteDistributor;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The common base of the HTTP/2 connections to clients and to replicas. A stream's window opens
/// only as fast as the other end of its exchange takes the bytes.
abstract class Http2Endpoint<S extends Http2Endpoint<S>.Stream> extends Http2EventAdapter {
  static final int STREAMS_MAX = 128;
  private static final int STREAM_WINDOW_BYTES = 256 * 1024;
  private static final int RESETS_MAX = 500;
  private static final int RESETS_WINDOW_SECONDS = 10;

  final HttpLoop loop;
  final PipelineSocket socket;
  final Http2Connection state;
  final Http2ConnectionHandler codec;
  private final Http2Connection.PropertyKey key;
  private final int windowBytes;
  private @Nullable ChannelHandlerContext context;
  private boolean greeted;

  /// @param windowBytes what all streams together may have unread
  Http2Endpoint(HttpLoop loop, PipelineSocket socket, boolean server, int windowBytes) {
    this.loop = loop;
    this.socket = socket;
    this.windowBytes = windowBytes;
    state = new DefaultHttp2Connection(server);
    key = state.newKey();
    // Priorities are deprecated (RFC 9113, 5.3), and their tree is work that a client could cause.
    var distributor = new UniformStreamByteDistributor(state);
    distributor.minAllocationChunk(Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE);
    state
        .remote()
        .flowController(
            new DefaultHttp2RemoteFlowController(state, distributor, this::writabilityChanged));
    codec = new Builder().codec(server);
    state.addListener(this);
  }

  /// Handles the head of a message, or trailers.
  abstract void headers(Http2Stream stream, Http2Headers headers, boolean last)
      throws Http2Exception;

  /// Reports the error for which the connection is about to be closed.
  abstract void failed(Http2Exception cause);

  final ChannelHandlerContext context() {
    if (context == null) {
      context = socket.pipeline().context(codec);
    }
    return context;
  }

  final @Nullable S of(@Nullable Http2Stream stream) {
    return stream == null ? null : stream.getProperty(key);
  }

  final boolean isGreeted() {
    return greeted;
  }

  private void writabilityChanged(Http2Stream stream) {
    var ours = of(stream);
    if (ours != null && ours.isWritable()) {
      socket.soon(ours::advance);
    }
  }

  @Override
  public void onSettingsRead(ChannelHandlerContext from, Http2Settings settings)
      throws Http2Exception {
    if (!greeted) {
      greeted = true;
      state
          .local()
          .flowController()
          .incrementWindowSize(
              state.connectionStream(), windowBytes - Http2CodecUtil.DEFAULT_WINDOW_SIZE);
    }
  }

  @Override
  public final void onHeadersRead(
      ChannelHandlerContext from,
      int id,
      Http2Headers headers,
      int dependency,
      short weight,
      boolean exclusive,
      int padding,
      boolean last)
      throws Http2Exception {
    headers(state.stream(id), headers, last);
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext from, int id, ByteBuf data, int padding, boolean last) {
    var stream = of(state.stream(id));
    if (stream == null || stream.exchange == null) {
      return data.readableBytes() + padding;
    }
    stream.unconsumed += data.readableBytes();
    stream.inputEnded = last;
    stream.data(data, last);
    return padding;
  }

  @Override
  public void onStreamClosed(Http2Stream stream) {
    var ours = of(stream);
    if (ours != null) {
      ours.closed();
    }
  }

  abstract class Stream implements ExchangeEnd {
    @Nullable Exchange exchange;
    @Nullable ChannelFuture lastWrite;
    boolean inputEnded;
    boolean outputEnded;
    int unconsumed;
    private @Nullable Http2Stream stream;

    /// Takes bytes of the body, without releasing them.
    abstract void data(ByteBuf data, boolean last);

    abstract void closed();

    final void attach(Http2Stream to) {
      stream = to;
      to.setProperty(key, this);
    }

    final Http2Stream stream() {
      return Objects.requireNonNull(stream);
    }

    final boolean isOpen() {
      return stream != null && stream.state() != Http2Stream.State.CLOSED && !stream.isResetSent();
    }

    final boolean hasUnsent() {
      return state.remote().flowController().hasFlowControlled(stream());
    }

    final void advance() {
      if (exchange != null) {
        exchange.advance();
      }
    }

    final void write(Http2Headers headers, boolean last) {
      outputEnded = last;
      lastWrite =
          codec
              .encoder()
              .writeHeaders(context(), stream().id(), headers, 0, last, context().newPromise());
      socket.flushSoon();
    }

    @Override
    public void send(Object part) {
      var content = (HttpContent) part;
      if (outputEnded || !isOpen()) {
        content.release();
        return;
      }
      var trailers = part instanceof LastHttpContent last ? last.trailingHeaders() : null;
      outputEnded = trailers != null && trailers.isEmpty();
      if (outputEnded || content.content().isReadable()) {
        lastWrite =
            codec
                .encoder()
                .writeData(
                    context(),
                    stream().id(),
                    content.content(),
                    0,
                    outputEnded,
                    context().newPromise());
        socket.flushSoon();
      } else {
        content.release();
      }
      if (trailers != null && !trailers.isEmpty()) {
        write(HttpConversionUtil.toHttp2Headers(trailers, false), true);
      }
    }

    @Override
    public final boolean isWritable() {
      return isOpen() && state.remote().flowController().isWritable(stream());
    }

    @Override
    public final void pace(boolean more) {
      if (more && unconsumed > 0) {
        try {
          int count = unconsumed;
          unconsumed = 0;
          if (state.local().flowController().consumeBytes(stream(), count)) {
            socket.flushSoon();
          }
        } catch (Http2Exception e) {
          codec.onError(context(), false, e);
        }
      }
    }

    final void reset(Http2Error error) {
      if (isOpen()) {
        var _ = codec.resetStream(context(), stream().id(), error.code(), context().newPromise());
        socket.flushSoon();
      }
    }
  }

  /// Netty's defaults limit CONTINUATION frames, empty frames and unsent acknowledgements.
  private final class Builder
      extends AbstractHttp2ConnectionHandlerBuilder<Http2ConnectionHandler, Builder> {
    Http2ConnectionHandler codec(boolean server) {
      var settings =
          new Http2Settings()
              .initialWindowSize(STREAM_WINDOW_BYTES)
              .maxHeaderListSize(HopByHopRules.HEADER_BYTES_MAX);
      connection(state);
      initialSettings(
          server ? settings.maxConcurrentStreams(STREAMS_MAX) : settings.pushEnabled(false));
      // No ID repeats, so it would only push useful headers out of the compression table.
      headerSensitivityDetector((name, _) -> RequestIds.HEADER.contentEqualsIgnoreCase(name));
      frameListener(Http2Endpoint.this);
      gracefulShutdownTimeoutMillis(0);
      decoderEnforceMaxRstFramesPerWindow(server ? RESETS_MAX : 0, RESETS_WINDOW_SECONDS);
      encoderEnforceMaxRstFramesPerWindow(server ? RESETS_MAX : 0, RESETS_WINDOW_SECONDS);
      return build();
    }

    @Override
    protected Http2ConnectionHandler build(
        Http2ConnectionDecoder decoder, Http2ConnectionEncoder encoder, Http2Settings settings) {
      return new Http2ConnectionHandler(decoder, encoder, settings) {
        @Override
        protected void onConnectionError(
            ChannelHandlerContext from,
            boolean outbound,
            Throwable cause,
            @Nullable Http2Exception known) {
          if (known == null) {
            loop.report(cause);
          } else {
            failed(known);
          }
          super.onConnectionError(from, outbound, cause, known);
        }
      };
    }
  }
}
