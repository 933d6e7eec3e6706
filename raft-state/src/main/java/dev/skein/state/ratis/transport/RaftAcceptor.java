package dev.skein.state.ratis.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.ReflectiveChannelFactory;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.util.NettyUtils;

/// Puts a [ConnectionGuard] on each connection to the Raft port, which uses Ratis' shaded Netty.
///
/// Incoming connections have their own threads; outgoing ones use Ratis'.
public final class RaftAcceptor implements AutoCloseable {

  private static final int THREADS = 2;
  private static final long CLOSE_MS = 1_000;

  private final ConnectionLimiter limiter;
  private final EventLoopGroup accepting = NettyUtils.newEventLoopGroup("raft-accept", 1, true);
  private final EventLoopGroup serving = NettyUtils.newEventLoopGroup("raft-serve", THREADS, true);

  public RaftAcceptor(ConnectionLimiter limiter) {
    this.limiter = limiter;
  }

  /// Installs this acceptor in a server, which must use TLS.
  public NettyServerBuilder guard(NettyServerBuilder server) {
    var listeners = new ReflectiveChannelFactory<>(NettyUtils.getServerChannelClass(accepting));
    return server
        .bossEventLoopGroup(accepting)
        .workerEventLoopGroup(serving)
        .channelFactory(() -> {
          var listener = listeners.newChannel();
          listener.pipeline().addLast(new AcceptHandler());
          return listener;
        });
  }

  /// Ends the threads; the server must have been stopped.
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
      var _ = connection.closeFuture().addListener(_ -> guard.closed());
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
      var _ =
          tls.handshakeFuture()
              .addListener(handshake -> {
                if (handshake.isSuccess()) {
                  guard.handshakeSucceeded(tls.engine().getSession(), context.executor());
                }
              });
      context.pipeline().remove(this);
      context.fireChannelRead(bytes);
    }
  }
}
