package dev.skein.state.ratis;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.concurrent.Future;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.ReflectiveChannelFactory;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslHandler;
import org.apache.ratis.util.NettyUtils;
import org.jspecify.annotations.Nullable;

/// Accepts connections to the Raft port: asks a [ConnectionLimiter] before spending anything on
/// them, and closes those that do not finish their handshake in time. The RPC port has its own
/// version of this, for another copy of Netty.
///
/// Incoming connections have their own threads; outgoing ones use Ratis'.
final class RaftAcceptor implements AutoCloseable {

  private static final int THREADS = 2;
  private static final long CLOSE_MS = 1_000;

  private final ConnectionLimiter limiter;
  private final EventLoopGroup accepting = NettyUtils.newEventLoopGroup("raft-accept", 1, true);
  private final EventLoopGroup serving = NettyUtils.newEventLoopGroup("raft-serve", THREADS, true);

  RaftAcceptor(ConnectionLimiter limiter) {
    this.limiter = limiter;
  }

  /// Installs this acceptor in a server, which must use TLS.
  NettyServerBuilder guard(NettyServerBuilder server) {
    var listeners = new ReflectiveChannelFactory<>(NettyUtils.getServerChannelClass(accepting));
    return server
        .bossEventLoopGroup(accepting)
        .workerEventLoopGroup(serving)
        .channelFactory(
            () -> {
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
      // The address is null if the connection has already ended.
      var place =
          connection.remoteAddress() instanceof InetSocketAddress from
              ? limiter.enter(from.getAddress())
              : null;
      if (place == null) {
        connection.unsafe().closeForcibly();
        return;
      }
      var _ = connection.closeFuture().addListener(ended -> limiter.leave(place));
      connection.pipeline().addLast(new Handshake(place));
      context.fireChannelRead(accepted);
    }
  }

  /// Watches one connection until the handshake identifies its peer.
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

    /// On the first bytes; by now the server has installed its own handlers.
    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      var connection = context.channel();
      var tls = connection.pipeline().get(SslHandler.class);
      var _ =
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
      var _ = connection.closeFuture().addListener(ended -> timer.cancel(false));
      return timer;
    }
  }
}
