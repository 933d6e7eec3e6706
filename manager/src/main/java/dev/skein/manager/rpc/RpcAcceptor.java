package dev.skein.manager.rpc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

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
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.concurrent.Future;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/// Limits incoming connections from other nodes. A [ConnectionLimiter] admits each connection
/// before anything is spent on it, and a connection that doesn't finish its TLS handshake in time
/// is closed. Raft's port has the same for its own copy of Netty.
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
      // The address is null if the connection has already closed.
      var place =
          connection.remoteAddress() instanceof InetSocketAddress from
              ? limiter.enter(from.getAddress())
              : null;
      if (place == null) {
        connection.unsafe().closeForcibly();
        return;
      }
      connection.closeFuture().addListener(ended -> limiter.leave(place));
      connection.pipeline().addLast(new Handshake(place));
      context.fireChannelRead(accepted);
    }
  }

  /// Enforces the handshake timeout of a connection, then tells the limiter its peer.
  private final class Handshake extends ChannelInboundHandlerAdapter {
    private final ConnectionLimiter.Place place;
    private @Nullable Future<?> late;

    private Handshake(ConnectionLimiter.Place place) {
      this.place = place;
    }

    @Override
    public void channelRegistered(ChannelHandlerContext context) {
      late = closeAfter(ConnectionLimiter.HANDSHAKE, context.channel());
      context.fireChannelRegistered();
    }

    /// By the time the first bytes arrive, the server has added its own handlers.
    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      var connection = context.channel();
      var tls = connection.pipeline().get(SslHandler.class);
      tls.handshakeFuture()
          .addListener(
              handshake -> {
                if (handshake.isSuccess()) {
                  finished(connection, tls);
                }
              });
      connection.pipeline().remove(this);
      context.fireChannelRead(bytes);
    }

    private void finished(Channel connection, SslHandler tls) {
      if (late != null) {
        late.cancel(false);
      }
      try {
        var shown = (X509Certificate) tls.engine().getSession().getPeerCertificates()[0];
        if (!limiter.welcome(place, shown.getSubjectX500Principal().getName())) {
          disconnect(connection);
        }
      } catch (SSLPeerUnverifiedException stranger) {
        var _ = closeAfter(ConnectionLimiter.VISIT, connection);
      }
    }

    private static void disconnect(Channel connection) {
      var _ = connection.close();
    }

    private static Future<?> closeAfter(Duration time, Channel connection) {
      var timer =
          connection
              .eventLoop()
              .schedule(() -> disconnect(connection), time.toMillis(), MILLISECONDS);
      connection.closeFuture().addListener(ended -> timer.cancel(false));
      return timer;
    }
  }
}
