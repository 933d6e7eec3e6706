package dev.skein.manager.rpc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.skein.state.ratis.ConnectionGuard;
import dev.skein.state.ratis.ConnectionLimiter;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;

/// Puts a [ConnectionGuard] on each connection to the RPC port, which uses the plain Netty.
///
/// A separate thread accepts connections, so that refused ones don't slow down the others.
public final class RpcAcceptor implements AutoCloseable {

  private static final long CLOSE_MS = 1_000;

  private final ConnectionLimiter limiter;
  private final EventLoopGroup accepting = group("rpc-accept", 1);
  private final EventLoopGroup serving = group("rpc", 0);

  public RpcAcceptor(ConnectionLimiter limiter) {
    this.limiter = limiter;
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

  private static final class HandshakeHandler extends ChannelInboundHandlerAdapter {
    private final ConnectionGuard guard;

    private HandshakeHandler(ConnectionGuard guard) {
      this.guard = guard;
    }

    @Override
    public void channelRegistered(ChannelHandlerContext context) {
      guard.registered(context.executor());
      context.fireChannelRegistered();
    }

    /// By the time the first bytes arrive, the server has added its own handlers.
    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      var tls = context.pipeline().get(SslHandler.class);
      tls.handshakeFuture()
          .addListener(
              handshake -> {
                if (handshake.isSuccess()) {
                  guard.handshakeSucceeded(tls.engine().getSession(), context.executor());
                }
              });
      context.pipeline().remove(this);
      context.fireChannelRead(bytes);
    }
  }
}
