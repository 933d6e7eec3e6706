package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.StreamSocket;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.AbstractChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// A [StreamSocket] with a pipeline for Netty's codecs. The input's end arrives as a
/// [ChannelInputShutdownEvent]. Confined to its event loop.
///
/// Netty's own epoll channel does not fit: it closes descriptors within a batch of events, and in
/// 4.2.17 it fails when reading resumes on a half-closed connection.
final class PipelineSocket extends AbstractChannel implements StreamSocket.Events {
  private static final ChannelMetadata METADATA = new ChannelMetadata(false);
  private static final int READ_BYTES_MAX = 64 * 1024;

  private final ChannelConfig config = new DefaultChannelConfig(this);
  private final MeshLoop loop;
  private final StreamSocket socket;
  private final LongAdder bytesRead;
  private boolean open = true;
  private boolean connected;
  private boolean readable;
  private boolean hangup;
  private boolean readQueued;
  private boolean blocked;
  private boolean inputEnded;
  private boolean outputEnded;

  PipelineSocket(MeshLoop loop, StreamSocket socket, LongAdder bytesRead) {
    super(null);
    this.loop = loop;
    this.socket = socket;
    this.bytesRead = bytesRead;
  }

  /// Starts to deliver events; the channel becomes active when it is connected.
  ///
  /// @param peer where to connect; null for an accepted socket
  void start(@Nullable InetSocketAddress peer, ChannelHandler... handlers) {
    config.setAllocator(loop.allocator);
    pipeline().addLast(handlers);
    unsafe().register(loop.io, newPromise());
    try {
      connected = peer == null || socket.connect(peer);
      socket.register(loop.io, this);
      if (connected) {
        pipeline().fireChannelActive();
      }
    } catch (IOException e) {
      pipeline().fireExceptionCaught(e);
    }
  }

  /// Queues a message; a failure goes to the handlers.
  void send(Object message) {
    var _ = write(message, voidPromise());
  }

  /// Sends FIN after all queued bytes.
  void shutdownOutput(Runnable then) {
    var _ =
        pipeline()
            .firstContext()
            .writeAndFlush(Unpooled.EMPTY_BUFFER)
            .addListener(
                _ -> {
                  try {
                    if (open) {
                      socket.shutdownOutput();
                      outputEnded = true;
                      then.run();
                    }
                  } catch (IOException e) {
                    pipeline().fireExceptionCaught(e);
                  }
                });
  }

  boolean isInputShutdown() {
    return inputEnded;
  }

  boolean isOutputShutdown() {
    return outputEnded;
  }

  void reset() {
    try {
      if (open) {
        socket.resetOnClose();
        var _ = close();
      }
    } catch (IOException e) {
      pipeline().fireExceptionCaught(e);
    }
  }

  @Override
  public void ready(boolean readableNow, boolean writable, boolean hangupNow, boolean broken) {
    readable |= readableNow;
    hangup |= hangupNow;
    try {
      if (writable && !connected && socket.finishConnect()) {
        connected = true;
        pipeline().fireChannelActive();
      }
      if (writable && blocked) {
        blocked = false;
        flush();
      }
      if (mayRead()) {
        readOnce();
      }
    } catch (IOException e) {
      pipeline().fireExceptionCaught(e);
    }
  }

  private boolean mayRead() {
    return isActive() && readable && !inputEnded && config.isAutoRead();
  }

  private void readOnce() throws IOException {
    var bytes = loop.scratch();
    int count = socket.read(bytes, READ_BYTES_MAX);
    // A short read has emptied the socket, except for an end that was announced with these bytes.
    readable = count > 0 && (count == READ_BYTES_MAX || hangup);
    if (count > 0) {
      bytesRead.add(count);
      pipeline()
          .fireChannelRead(alloc().directBuffer(count).writeBytes(bytes))
          .fireChannelReadComplete();
    } else if (count < 0) {
      inputEnded = true;
      pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
    }
  }

  @Override
  protected void doBeginRead() {
    if (mayRead() && !readQueued) {
      // An edge-triggered socket does not announce the remaining bytes again.
      readQueued = true;
      loop.execute(
          () -> {
            readQueued = false;
            ready(false, false, false, false);
          });
    }
  }

  /// Joins the queued buffers, so that a head and its body leave in one packet.
  @Override
  protected void doWrite(ChannelOutboundBuffer queue) throws Exception {
    while (open && !blocked && !queue.isEmpty()) {
      var bytes = loop.scratch();
      queue.forEachFlushedMessage(
          message -> {
            var part = (ByteBuf) message;
            return bytes
                .writeBytes(
                    part, part.readerIndex(), Math.min(part.readableBytes(), bytes.writableBytes()))
                .isWritable();
          });
      if (bytes.isReadable()) {
        socket.write(bytes);
      }
      blocked = bytes.isReadable();
      queue.removeBytes(bytes.readerIndex());
    }
  }

  @Override
  public void failed(RuntimeException bug) {
    pipeline().fireExceptionCaught(bug);
  }

  @Override
  protected void doClose() {
    open = false;
    loop.close(socket);
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public boolean isActive() {
    return open && connected;
  }

  @Override
  public ChannelConfig config() {
    return config;
  }

  @Override
  public ChannelMetadata metadata() {
    return METADATA;
  }

  @Override
  protected boolean isCompatible(EventLoop other) {
    return other.equals(loop.io);
  }

  @Override
  protected @Nullable SocketAddress localAddress0() {
    return null;
  }

  @Override
  protected @Nullable SocketAddress remoteAddress0() {
    return null;
  }

  @Override
  protected void doBind(SocketAddress address) {
    throw new UnsupportedOperationException("the kernel chooses the address");
  }

  @Override
  protected void doDisconnect() {
    doClose();
  }

  @Override
  protected AbstractUnsafe newUnsafe() {
    return new AbstractUnsafe() {
      @Override
      public void connect(SocketAddress to, SocketAddress from, ChannelPromise promise) {
        throw new UnsupportedOperationException("start() connects");
      }
    };
  }
}
