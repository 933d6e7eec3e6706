package dev.skein.api.http;

import com.google.protobuf.ByteString;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/// A connection that speaks HTTP no more. It is read only on demand, and the client may close its
/// sending side and go on receiving. One thread reads.
final class RawConnection extends SimpleChannelInboundHandler<ByteBuf>
    implements Response.Source, AutoCloseable {
  /// Closing with unread input resets the connection, which may cost the client the last output.
  private static final long LINGER_SECONDS = 5;

  private final Channel channel;
  private final LinkedBlockingQueue<ByteString> received = new LinkedBlockingQueue<>();

  // Owned by the event loop.
  private boolean inputEnded;
  private boolean outputEnded;

  private RawConnection(Channel channel) {
    this.channel = channel;
  }

  /// Sends the head of the answer and takes the place of the HTTP codec.
  static RawConnection after(HttpResponse head, Channel channel) {
    var raw = new RawConnection(channel);
    channel.eventLoop().submit(() -> raw.takeOver(head)).awaitUninterruptibly();
    return raw;
  }

  private void takeOver(HttpResponse head) {
    channel.config().setAutoRead(false).setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    var _ = channel.writeAndFlush(head);
    if (channel.isActive()) {
      channel.pipeline().replace(HttpServerCodec.class, "raw", this);
    } else {
      endInput();
    }
  }

  @Override
  public ByteString read() throws InterruptedException {
    if (received.isEmpty()) {
      channel.read();
    }
    return received.take();
  }

  @Override
  protected void channelRead0(ChannelHandlerContext ctx, ByteBuf bytes) {
    if (bytes.isReadable() && !outputEnded) {
      received.add(ByteString.copyFrom(bytes.nioBuffer()));
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof ChannelInputShutdownEvent || event instanceof SslCloseCompletionEvent) {
      endInput();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    endInput();
    ctx.fireChannelInactive();
  }

  private void endInput() {
    inputEnded = true;
    received.add(ByteString.EMPTY);
    if (outputEnded) {
      hangUp();
    }
  }

  /// Closes the connection once all output is written.
  @Override
  public void close() {
    channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> endOutput());
  }

  private void endOutput() {
    outputEnded = true;
    if (inputEnded) {
      hangUp();
      return;
    }
    channel.config().setAutoRead(true);
    var tls = channel.pipeline().get(SslHandler.class);
    var _ = tls == null ? ((DuplexChannel) channel).shutdownOutput() : tls.closeOutbound();
    var _ = channel.eventLoop().schedule(this::hangUp, LINGER_SECONDS, TimeUnit.SECONDS);
  }

  private void hangUp() {
    var _ = channel.close();
  }
}
