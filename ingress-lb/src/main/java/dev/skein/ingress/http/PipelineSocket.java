package dev.skein.ingress.http;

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
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.concurrent.TimeUnit;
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
  private final HttpLoop loop;
  private final StreamSocket socket;
  private final @Nullable BackendService counted;
  private @Nullable ByteBuf prefix;
  private @Nullable Future<?> connectTimer;
  private @Nullable IOException writeFailure;
  private long blockedSinceNanos;
  private long takenNanos;
  private int unsentBytes;

  /// Whether the kernel has taken bytes since the last [#watchBacklog].
  private boolean written;

  private boolean outgoing;
  private boolean flushQueued;
  private boolean finishing;
  private boolean open = true;
  private boolean connected;
  private boolean readable;
  private boolean hangup;
  private boolean readQueued;
  private boolean blocked;

  /// Like `blocked`, but an event that announces room does not clear it.
  private boolean stalled;

  private boolean inputEnded;
  private boolean outputEnded;

  /// @param counted the port that counts this socket's bytes
  PipelineSocket(HttpLoop loop, StreamSocket socket, @Nullable BackendService counted) {
    super(null);
    this.loop = loop;
    this.socket = socket;
    this.counted = counted;
  }

  /// Sets the bytes that precede all that the handlers write.
  void beginWith(ByteBuf unpooled) {
    prefix = unpooled;
  }

  /// Starts to deliver events; the channel becomes active when it is connected.
  ///
  /// @param peer where to connect; null for an accepted socket
  void start(@Nullable InetSocketAddress peer, ChannelHandler... handlers) {
    config.setAllocator(loop.allocator);
    pipeline().addLast(handlers);
    unsafe().register(loop.io, newPromise());
    outgoing = peer != null;
    try {
      boolean ready = peer == null || socket.connect(peer);
      socket.register(loop.io, this);
      if (ready) {
        activate();
      } else {
        Runnable expire = () -> pipeline().fireExceptionCaught(new ConnectException("timed out"));
        long nanos = loop.table.config.tcp().connectTimeout().toNanos();
        connectTimer = loop.io.schedule(expire, nanos, TimeUnit.NANOSECONDS);
      }
    } catch (IOException e) {
      pipeline().fireExceptionCaught(e);
    }
  }

  private void activate() {
    connected = true;
    stopConnectTimer();
    if (prefix != null) {
      var _ = pipeline().firstContext().write(prefix);
      prefix = null;
    }
    pipeline().fireChannelActive();
  }

  private void stopConnectTimer() {
    if (connectTimer != null) {
      connectTimer.cancel(false);
      connectTimer = null;
    }
  }

  /// Runs a task after the current batch of events. If it throws, only this connection fails. Any
  /// thread may call this.
  void soon(Runnable task) {
    loop.execute(guarded(task));
  }

  /// Like [#soon], but even without a delay the other connections have their turn first.
  void after(long nanos, Runnable task) {
    var _ = loop.io.schedule(guarded(task), nanos, TimeUnit.NANOSECONDS);
  }

  private Runnable guarded(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (RuntimeException bug) {
        failed(bug);
      }
    };
  }

  /// Queues a message, which leaves after the current batch of events; a failure goes to the
  /// handlers.
  void send(Object message) {
    var _ = write(message, voidPromise());
    flushSoon();
  }

  void flushSoon() {
    if (!flushQueued) {
      flushQueued = true;
      loop.flushSoon(this);
    }
  }

  void flushNow() {
    flushQueued = false;
    flush();
  }

  /// Sends FIN after all queued bytes and the end of TLS. A replica gets only the FIN, because
  /// after the end of TLS Netty would lose a part of its answer.
  void shutdownOutput(Runnable then) {
    flush();
    var tls = pipeline().get(SslHandler.class);
    if (tls != null && open && !outgoing) {
      var _ = tls.closeOutbound();
    }
    if (!open) {
      return;
    }
    var _ =
        pipeline()
            .firstContext()
            .writeAndFlush(Unpooled.EMPTY_BUFFER)
            .addListener(_ -> {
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

  /// Ends the output, discards the input, and closes when that has ended too.
  void finish() {
    finishing = true;
    config.setAutoRead(true);
    shutdownOutput(this::closeIfFinished);
  }

  private void closeIfFinished() {
    if (inputEnded && outputEnded) {
      closeNow();
    }
  }

  /// Closes without the farewells of the handlers.
  void closeNow() {
    unsafe().close(voidPromise());
  }

  /// Whether the kernel has taken all that was sent.
  boolean hasWrittenAll() {
    return open && writeFailure == null && unsafe().outboundBuffer().totalPendingWriteBytes() == 0;
  }

  /// Returns whether bytes wait for the peer, and notes its progress for [#unreadNanos].
  ///
  /// Events don't show that progress: the kernel holds megabytes, and announces room only when a
  /// third of them has left, which takes a slow reader minutes.
  boolean watchBacklog(long nowNanos) {
    if (open && (written || unsentBytes > 0)) {
      try {
        int unsent = socket.unsentBytes();
        if (written || unsent != unsentBytes) {
          takenNanos = nowNanos;
        }
        written = false;
        unsentBytes = unsent;
      } catch (IOException e) {
        soon(() -> pipeline().fireExceptionCaught(e));
      }
    }
    return hasBacklog();
  }

  /// As of the last [#watchBacklog].
  boolean hasBacklog() {
    return blocked || unsentBytes > 0;
  }

  /// For how long the peer has taken none of the bytes that wait, as of the last [#watchBacklog].
  long unreadNanos(long nowNanos) {
    return hasBacklog() ? nowNanos - takenNanos : 0;
  }

  /// For how long the kernel has taken none of the bytes that wait.
  long blockedNanos(long nowNanos) {
    return blocked ? nowNanos - blockedSinceNanos : 0;
  }

  boolean isOutputShutdown() {
    return outputEnded;
  }

  /// See [StreamSocket#acknowledge].
  void acknowledge() throws IOException {
    if (open) {
      socket.acknowledge();
    }
  }

  void reset() {
    try {
      if (open) {
        socket.resetOnClose();
        closeNow();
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
        activate();
      }
      if (writable && blocked) {
        blocked = false;
        flush();
      }
      if (mayRead()) {
        readOnce();
      } else if (broken && !outgoing && !outputEnded) {
        throw new IOException("the client has reset the connection");
      }
    } catch (IOException | OutOfMemoryError e) {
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
    if (count > 0 && counted != null) {
      counted.bytesFromClients.add(count);
    }
    if (count < 0 && writeFailure != null) {
      throw writeFailure;
    }
    inputEnded = count < 0;
    if (finishing) {
      closeIfFinished();
      doBeginRead();
    } else if (count > 0) {
      pipeline()
          .fireChannelRead(alloc().directBuffer(count).writeBytes(bytes))
          .fireChannelReadComplete();
    } else if (inputEnded) {
      pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
    }
  }

  @Override
  protected void doBeginRead() {
    if (mayRead() && !readQueued) {
      // An edge-triggered socket does not announce the remaining bytes again.
      readQueued = true;
      after(
          0,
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
      queue.forEachFlushedMessage(message -> {
        var part = (ByteBuf) message;
        return bytes
            .writeBytes(
                part, part.readerIndex(), Math.min(part.readableBytes(), bytes.writableBytes()))
            .isWritable();
      });
      if (bytes.isReadable()) {
        transmit(bytes);
      }
      blocked = bytes.isReadable();
      if (blocked && (bytes.readerIndex() > 0 || !stalled)) {
        blockedSinceNanos = loop.now();
      }
      stalled = blocked;
      queue.removeBytes(bytes.readerIndex());
    }
  }

  private void transmit(ByteBuf bytes) throws IOException {
    try {
      socket.write(bytes);
    } catch (IOException e) {
      if (!outgoing || inputEnded) {
        throw e;
      }
      // A replica may have answered before it closed, so the failure waits for the input's end.
      writeFailure = e;
      bytes.skipBytes(bytes.readableBytes());
      readable = true;
      hangup = true;
      doBeginRead();
    }
    written |= bytes.readerIndex() > 0;
    if (counted != null) {
      counted.bytesToClients.add(bytes.readerIndex());
    }
  }

  @Override
  public void failed(RuntimeException bug) {
    pipeline().fireExceptionCaught(bug);
  }

  @Override
  protected void doClose() {
    open = false;
    stopConnectTimer();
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
