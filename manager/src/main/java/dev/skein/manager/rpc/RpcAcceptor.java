package dev.skein.manager.rpc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.transport.ConnectionGuard;
import dev.skein.state.ratis.transport.ConnectionLimiter;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.Future;
import java.net.InetSocketAddress;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/// Puts a [ConnectionGuard] on each connection to the RPC port, which uses the plain Netty, and
/// hands those that are meant for Raft to a [RaftRelay].
///
/// A separate thread accepts connections, so that refused ones don't slow down the others.
/// Handshakes begin one at a time: the network threads also carry the nodes' heartbeats and perhaps
/// Raft's, which must not wait while a thousand nodes connect to a new leader.
public final class RpcAcceptor implements AutoCloseable {

  private static final long CLOSE_MS = 1_000;

  /// One TLS record.
  private static final int HELLO_BYTES_MAX = 16 << 10;

  private final ConnectionLimiter limiter;
  private final InetSocketAddress raft;
  private final EventLoopGroup accepting = group("rpc-accept", 1);
  private final EventLoopGroup serving = group("rpc", 0);
  private final ExecutorService turns =
      Executors.newSingleThreadExecutor(Thread.ofVirtual().name("rpc-handshakes").factory());

  /// @param raft where this manager's Raft port listens
  public RpcAcceptor(ConnectionLimiter limiter, InetSocketAddress raft) {
    this.limiter = limiter;
    this.raft = raft;
  }

  /// @param threads 0 for Netty's default, which depends on the number of CPUs
  private static EventLoopGroup group(String name, int threads) {
    return new MultiThreadIoEventLoopGroup(
        threads, new DefaultThreadFactory(name, true), NioIoHandler.newFactory());
  }

  /// Routes a server's connections through this acceptor. The server must use TLS.
  public NettyServerBuilder guard(NettyServerBuilder server) {
    return server
        .bossEventLoopGroup(accepting)
        .workerEventLoopGroup(serving)
        .channelFactory(this::listener);
  }

  private ServerChannel listener() {
    var listener = new NioServerSocketChannel();
    listener.pipeline().addLast(new AcceptHandler());
    return listener;
  }

  /// Stops the threads. The server must be stopped first.
  @Override
  public void close() {
    turns.shutdownNow();
    var _ = accepting.shutdownGracefully(0, CLOSE_MS, MILLISECONDS);
    var _ = serving.shutdownGracefully(0, CLOSE_MS, MILLISECONDS);
  }

  private final class AcceptHandler extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext context, Object accepted) {
      var connection = (Channel) accepted;
      var guard =
          ConnectionGuard.admit(
              limiter,
              connection.remoteAddress(),
              () -> {
                var _ = connection.close();
              });
      if (guard == null) {
        connection.unsafe().closeForcibly();
        return;
      }
      connection.closeFuture().addListener(_ -> guard.closed());
      connection.pipeline().addLast(new HandshakeHandler(guard));
      context.fireChannelRead(accepted);
    }
  }

  /// Reads the server's name in the handshake, and then leaves the connection to gRPC or to Raft.
  private final class HandshakeHandler extends AbstractSniHandler<Channel> {
    private final ConnectionGuard guard;

    private HandshakeHandler(ConnectionGuard guard) {
      super(HELLO_BYTES_MAX, 0);
      this.guard = guard;
    }

    @Override
    public void channelRegistered(ChannelHandlerContext context) {
      guard.registered(context.executor());
      context.fireChannelRegistered();
    }

    /// The channel that takes the connection's bytes: its own, or one to the Raft port.
    @Override
    protected Future<Channel> lookup(ChannelHandlerContext context, @Nullable String name) {
      return RaftDialer.SERVER_NAME.equals(name)
          ? RaftRelay.open(context.channel(), raft)
          : turn(context.channel());
    }

    /// Completing the future computes the server's part of the handshake, on the channel's thread.
    private Future<Channel> turn(Channel channel) {
      var loop = channel.eventLoop();
      var turn = loop.<Channel>newPromise();
      channel.config().setAutoRead(false);
      Runnable begin =
          () -> {
            if (channel.isActive()) {
              // Otherwise a long queue would let each handshake begin, and none end.
              guard.registered(loop);
              channel.config().setAutoRead(true);
              turn.setSuccess(channel);
            } else {
              turn.cancel(false);
            }
          };
      turns.execute(() -> loop.submit(begin).awaitUninterruptibly());
      return turn;
    }

    /// By the time the first bytes arrive, the server has added its own handlers.
    @Override
    protected void onLookupComplete(
        ChannelHandlerContext context, @Nullable String name, Future<Channel> taker) {
      var pipeline = context.pipeline();
      if (!taker.isSuccess()) {
        var _ = context.close();
        return;
      }
      if (RaftDialer.SERVER_NAME.equals(name)) {
        var caller = (InetSocketAddress) context.channel().remoteAddress();
        guard.relayed("Raft at " + caller.getAddress(), context.executor());
        // From the end, so that none of gRPC's handlers learns that the handshake has not happened.
        while (!equals(pipeline.last())) {
          pipeline.removeLast();
        }
        pipeline.addLast(new RaftRelay(taker.getNow()));
      } else {
        var tls = pipeline.get(SslHandler.class);
        tls.handshakeFuture()
            .addListener(handshake -> {
              if (handshake.isSuccess()) {
                guard.handshakeSucceeded(tls.engine().getSession(), context.executor());
              }
            });
      }
      pipeline.remove(this);
    }
  }
}
