package dev.skein.api.http;

import com.google.protobuf.ByteString;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.websocketx.CloseWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PingWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PongWebSocketFrame;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketFrameAggregator;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker13;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A WebSocket of JSON messages with blocking calls. One thread receives, and any may send or
/// close. It sends `{}` while it has nothing else to send, because scripts can't see pings. The
/// peer has ten seconds to earn the first message.
public final class WebSocket extends SimpleChannelInboundHandler<WebSocketFrame>
    implements AutoCloseable {
  private static final int MESSAGE_BYTES_MAX = 256 << 10;
  private static final int HEARTBEAT_SECONDS = 2;

  /// A peer is pinged after this much silence, and dropped after as much again.
  private static final int SILENCE_SECONDS = 15;

  private static final int GREETING_SECONDS = 10;

  /// A frame has room for 123 bytes of a reason.
  private static final int REASON_CHARS_MAX = 123;

  /// Uses a socket, on the request's virtual thread.
  @FunctionalInterface
  public interface Talk {
    void hold(WebSocket socket) throws IOException, InterruptedException;
  }

  private final Channel channel;
  private volatile boolean hasSent;

  // Guarded by this.
  private final Deque<ByteString> received = new ArrayDeque<>();
  private boolean isClosed;

  private WebSocket(Channel channel) {
    this.channel = channel;
  }

  /// Whether the request is a handshake that can be accepted.
  public static boolean isAskedBy(RequestHead head) {
    return head.method().equals("GET")
        && head.headers().containsValue("Connection", "upgrade", true)
        && head.header("Upgrade").equalsIgnoreCase("websocket")
        && head.header("Sec-WebSocket-Version").equals("13")
        && !head.header("Sec-WebSocket-Key").isEmpty();
  }

  /// Answers the handshake and takes the place of the HTTP codec.
  static WebSocket accept(RequestHead head, Channel channel) {
    var socket = new WebSocket(channel);
    channel.eventLoop().submit(() -> socket.takeOver(head)).syncUninterruptibly();
    return socket;
  }

  private void takeOver(RequestHead head) {
    channel.closeFuture().addListener(_ -> end());
    if (channel.isActive()) {
      var request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, head.uri());
      request.headers().set(head.headers());
      var pipeline = channel.pipeline();
      var http = pipeline.context(HttpConnection.class).name();
      pipeline.addBefore(http, null, new IdleStateHandler(SILENCE_SECONDS, HEARTBEAT_SECONDS, 0));
      pipeline.addBefore(http, null, new WebSocketFrameAggregator(MESSAGE_BYTES_MAX));
      pipeline.addBefore(http, null, this);
      var _ =
          new WebSocketServerHandshaker13(head.uri(), null, false, MESSAGE_BYTES_MAX)
              .handshake(channel, request);
      var _ =
          channel.eventLoop().schedule(this::requireGreeting, GREETING_SECONDS, TimeUnit.SECONDS);
    }
  }

  private void requireGreeting() {
    if (!hasSent) {
      close(1008, "no login within " + GREETING_SECONDS + " s");
    }
  }

  /// The next message; null once the socket is closed.
  public synchronized @Nullable ByteString receive() throws InterruptedException {
    while (received.isEmpty() && !isClosed) {
      channel.config().setAutoRead(true);
      wait();
    }
    return received.poll();
  }

  /// Sends a message without copying it, and waits while the peer is behind.
  ///
  /// @throws IOException if the socket is closed
  public void send(ByteString text) throws IOException, InterruptedException {
    hasSent = true;
    AnonymousConnections.mark(channel, false);
    var parts = text.asReadOnlyByteBufferList().toArray(ByteBuffer[]::new);
    if (!write(new TextWebSocketFrame(Unpooled.wrappedBuffer(parts))).await().isSuccess()) {
      throw new IOException("the client is gone");
    }
  }

  private synchronized ChannelFuture write(WebSocketFrame frame) {
    return isClosed
        ? channel.newFailedFuture(new ClosedChannelException())
        : channel.writeAndFlush(frame);
  }

  /// Nothing is sent or received after this. Does not block.
  public synchronized void close(int code, String reason) {
    if (!isClosed) {
      var ascii = reason.replaceAll("[^ -~]", "?");
      var cut = ascii.substring(0, Math.min(ascii.length(), REASON_CHARS_MAX));
      var _ = write(new CloseWebSocketFrame(code, cut));
      end();
      // Closing with unread input would reset the connection, and the peer might miss the reason.
      channel.config().setAutoRead(true);
      var _ = channel.eventLoop().schedule(this::disconnect, 1, TimeUnit.SECONDS);
    }
  }

  @Override
  public void close() {
    close(1000, "");
  }

  private void disconnect() {
    var _ = channel.close();
  }

  private synchronized void end() {
    isClosed = true;
    received.clear();
    notifyAll();
  }

  @Override
  protected synchronized void channelRead0(ChannelHandlerContext ctx, WebSocketFrame frame) {
    if (frame instanceof CloseWebSocketFrame) {
      close();
      disconnect();
    } else if (frame instanceof TextWebSocketFrame && !isClosed) {
      received.add(ByteString.copyFrom(frame.content().nioBuffer()));
      channel.config().setAutoRead(false);
      notifyAll();
    } else if (frame instanceof PingWebSocketFrame) {
      offer(new PongWebSocketFrame(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(frame.content()))));
    } else if (!(frame instanceof PongWebSocketFrame)) {
      close(1003, "messages must be text");
    }
  }

  /// Drops the frame if the peer is behind.
  private void offer(WebSocketFrame frame) {
    if (channel.isWritable()) {
      var _ = write(frame);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event.equals(IdleStateEvent.FIRST_READER_IDLE_STATE_EVENT)) {
      var _ = write(new PingWebSocketFrame());
    } else if (event.equals(IdleStateEvent.READER_IDLE_STATE_EVENT)
        || event instanceof ChannelInputShutdownEvent) {
      disconnect();
    } else if (event instanceof IdleStateEvent && hasSent) {
      offer(new TextWebSocketFrame("{}"));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (cause instanceof TooLongFrameException) {
      close(1009, "a message may have " + MESSAGE_BYTES_MAX + " bytes");
    } else {
      ctx.fireExceptionCaught(cause);
    }
  }
}
