package dev.skein.system.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketClientProtocolConfig;
import io.netty.handler.codec.http.websocketx.WebSocketClientProtocolHandler;
import io.netty.handler.codec.http.websocketx.WebSocketClientProtocolHandler.ClientHandshakeStateEvent;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/// The gRPC and WebSocket clients of an [EchoReplica] behind a route. They check the host's
/// certificate, never look its name up, and never retry.
public final class EchoClient implements AutoCloseable {
  private static final int PATIENCE_SECONDS = 60;

  private final InetSocketAddress node;
  private final String host;
  private final Path root;
  private final ManagedChannel grpc;
  private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

  /// @param root the file of the only authority that is trusted
  public EchoClient(InetSocketAddress node, String host, Path root) throws IOException {
    this.node = node;
    this.host = host;
    this.root = root;
    var credentials = TlsChannelCredentials.newBuilder().trustManager(root.toFile()).build();
    grpc =
        NettyChannelBuilder.forAddress(node, credentials)
            .overrideAuthority(host)
            .disableRetry()
            .build();
  }

  /// The answer to a gRPC call. All calls share one connection.
  public String call(String text) {
    var options = CallOptions.DEFAULT.withDeadlineAfter(PATIENCE_SECONDS, SECONDS);
    return ClientCalls.blockingUnaryCall(grpc, EchoReplica.ECHO, options, StringValue.of(text))
        .getValue();
  }

  public WebSocket openWebSocket() throws Exception {
    var tls = SslContextBuilder.forClient().trustManager(root.toFile()).build();
    var config =
        WebSocketClientProtocolConfig.newBuilder()
            .webSocketUri("wss://" + host + ":" + node.getPort() + EchoReplica.WEB_SOCKET)
            .handshakeTimeoutMillis(SECONDS.toMillis(PATIENCE_SECONDS))
            .build();
    var inbox = new Inbox();
    var connected =
        new Bootstrap()
            .group(loop)
            .channel(NioSocketChannel.class)
            .handler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    var handshake = tls.newHandler(channel.alloc(), host, node.getPort());
                    handshake.setHandshakeTimeout(PATIENCE_SECONDS, SECONDS);
                    channel
                        .pipeline()
                        .addLast(
                            handshake,
                            new HttpClientCodec(),
                            new HttpObjectAggregator(1024),
                            new WebSocketClientProtocolHandler(config),
                            inbox);
                  }
                })
            .connect(node);
    assertThat(inbox.next()).isEqualTo(ClientHandshakeStateEvent.HANDSHAKE_COMPLETE);
    return new WebSocket(connected.channel(), inbox);
  }

  @Override
  public void close() {
    grpc.shutdownNow();
    var _ = loop.shutdownGracefully(0, 0, SECONDS);
  }

  public static final class WebSocket implements AutoCloseable {
    private final Channel channel;
    private final Inbox inbox;

    private WebSocket(Channel channel, Inbox inbox) {
      this.channel = channel;
      this.inbox = inbox;
    }

    /// Sends a message, and fails unless it comes back.
    public void echo(String text) throws Exception {
      channel.writeAndFlush(new TextWebSocketFrame(text)).get();
      assertThat(inbox.next()).isEqualTo(text);
    }

    @Override
    public void close() {
      var _ = channel.close();
    }
  }

  /// Collects the end of the handshake, the messages' texts and the errors.
  private static final class Inbox extends SimpleChannelInboundHandler<TextWebSocketFrame> {
    private final BlockingQueue<Object> events = new LinkedBlockingQueue<>();

    @Nullable Object next() throws InterruptedException {
      return events.poll(PATIENCE_SECONDS, SECONDS);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, TextWebSocketFrame frame) {
      events.add(frame.text());
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (event == ClientHandshakeStateEvent.HANDSHAKE_COMPLETE) {
        events.add(event);
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      events.add(cause);
    }
  }
}
