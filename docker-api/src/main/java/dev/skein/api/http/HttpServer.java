package dev.skein.api.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.api.http.ClientIdentity.Trust;
import dev.skein.common.crypto.PemKeyReader;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SniHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.Mapping;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Listens on a unix socket and optionally over TLS, with Netty's native epoll transport where
/// available. One event loop serves all connections; requests run on virtual threads.
///
/// One owner thread calls `listen…` and `close`.
public final class HttpServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final long CLOSE_TIMEOUT_S = 5;
  private static final int HELLO_BYTES_MAX = 32 << 10;

  /// Maximum simultaneous refusals; further connections are closed without an answer.
  private static final int REFUSALS_MAX = 256;

  /// How long a refused client may take to hang up.
  private static final long REFUSAL_SECONDS = 2;

  private final ApiLimits limits;
  private final Responder responder;
  private final @Nullable Function<String, @Nullable String> holder;
  private final Map<String, String> headers;
  private final boolean epoll = Epoll.isAvailable();
  private final EventLoopGroup eventLoop =
      new MultiThreadIoEventLoopGroup(
          1,
          new DefaultThreadFactory("api-http", true),
          epoll ? HalfCloseEpoll.factory() : NioIoHandler.newFactory());
  private final ChannelGroup connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
  private final List<Channel> listeners = new ArrayList<>();
  private final AtomicInteger connectionCount = new AtomicInteger();
  // Owned by the event loop.
  private final AnonymousConnections anonymous = new AnonymousConnections();
  private int refusals;
  private boolean warned;
  private final AtomicLong bodyBytes = new AtomicLong();
  private @Nullable SocketFile socketFile;

  /// @param headers sent with every answer
  public HttpServer(ApiLimits limits, Responder responder, Map<String, String> headers) {
    this(limits, responder, headers, null);
  }

  /// @param holder names the user of an `Authorization` header without blocking; null unless
  ///   clients without a valid one are [AnonymousConnections]
  public HttpServer(
      ApiLimits limits,
      Responder responder,
      Map<String, String> headers,
      @Nullable Function<String, @Nullable String> holder) {
    this.holder = holder;
    this.limits = limits;
    this.responder = responder;
    this.headers = Map.copyOf(headers);
  }

  /// Listens on a unix socket.
  ///
  /// @throws IOException if another server answers there, or the socket can't be created
  public void listenUnix(Path path) throws IOException {
    var file = new SocketFile(path);
    socketFile = file;
    var bound = file.bindPath();
    if (epoll) {
      bind(
          EpollServerDomainSocketChannel.class,
          new DomainSocketAddress(bound.toFile()),
          null,
          Trust.ADMIN);
    } else {
      // Netty's portable unix sockets can't be half-closed.
      LOG.warn(
          "exec and attach lose output on {}, because Netty's native library can't be loaded: {}",
          path,
          Epoll.unavailabilityCause().toString());
      bind(
          NioServerDomainSocketChannel.class, UnixDomainSocketAddress.of(bound), null, Trust.ADMIN);
    }
    file.publish();
  }

  /// Listens over TLS 1.3 with required client certificates, and returns the bound address.
  ///
  /// @throws IOException if the certificates or key are unusable, or the port is taken
  public InetSocketAddress listenTls(ApiConfig.Tls tls) throws IOException {
    var context = sslContext(tls);
    return listenTcp(tls.address(), _ -> context, Trust.ADMIN);
  }

  /// Listens over TLS for clients who must show a token.
  ///
  /// @param tls for the name in a client's hello, which may be null
  /// @throws IOException if the port is taken
  public void listenTls(InetSocketAddress address, Mapping<String, SslContext> tls)
      throws IOException {
    var _ = listenTcp(address, tls, Trust.NOBODY);
  }

  /// Listens without encryption or authentication, and returns the bound address.
  ///
  /// @throws IOException if the port is taken
  public InetSocketAddress listenPlain(InetSocketAddress address) throws IOException {
    return listenTcp(address, null, Trust.NOBODY);
  }

  private InetSocketAddress listenTcp(
      InetSocketAddress address, @Nullable Mapping<String, SslContext> tls, Trust trust)
      throws IOException {
    Class<? extends ServerChannel> type =
        epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class;
    return (InetSocketAddress) bind(type, address, tls, trust).localAddress();
  }

  private static SslContext sslContext(ApiConfig.Tls tls) throws IOException {
    try {
      return SslContextBuilder.forServer(
              PemKeyReader.privateKey(tls.key()), PemKeyReader.certificates(tls.certificate()))
          .sslProvider(SslProvider.JDK)
          .trustManager(PemKeyReader.certificates(tls.ca()))
          .clientAuth(ClientAuth.REQUIRE)
          .protocols("TLSv1.3")
          .build();
    } catch (IOException | IllegalArgumentException e) {
      throw new IOException("no usable certificates for the API: " + e.getMessage(), e);
    }
  }

  private Channel bind(
      Class<? extends ServerChannel> type,
      SocketAddress address,
      @Nullable Mapping<String, SslContext> tls,
      Trust trust)
      throws IOException {
    var binding =
        new ServerBootstrap()
            .group(eventLoop)
            .channel(type)
            .childAttr(ClientIdentity.TRUST, trust)
            .childHandler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel connection) {
                    accept(connection, tls);
                  }
                })
            .bind(address)
            .awaitUninterruptibly();
    if (!binding.isSuccess()) {
      throw new IOException(
          "the API can't listen on " + address + ": " + binding.cause().getMessage(),
          binding.cause());
    }
    listeners.add(binding.channel());
    return binding.channel();
  }

  private void accept(Channel connection, @Nullable Mapping<String, SslContext> tls) {
    if (connectionCount.get() >= limits.maxConnections() && !anonymous.closeOne()) {
      refuse(connection, tls != null);
      return;
    }
    connectionCount.incrementAndGet();
    connection.closeFuture().addListener(ignored -> connectionCount.decrementAndGet());
    connections.add(connection);
    if (holder != null) {
      anonymous.add(connection);
    }
    connection.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    var deadline = new RequestDeadline(limits);
    var pipeline = connection.pipeline();
    if (tls != null) {
      pipeline.addLast(new SniHandler(tls, HELLO_BYTES_MAX, limits.requestTimeout().toMillis()));
    }
    pipeline.addLast(
        deadline,
        new HttpServerCodec(
            new HttpDecoderConfig()
                .setMaxInitialLineLength(ApiLimits.MAX_REQUEST_LINE_BYTES)
                .setMaxHeaderSize(ApiLimits.MAX_HEADER_BYTES),
            HttpConnection.MAX_PIPELINED),
        new HttpConnection(this, deadline));
  }

  /// Answers that there are too many connections, then drops the client's input until it hangs up.
  /// Closing at once would give the client a broken pipe instead of the answer.
  private void refuse(Channel connection, boolean tls) {
    if (!warned) {
      warned = true;
      LOG.warn(
          "the API refuses new clients: its limit of {} connections is reached",
          limits.maxConnections());
      var _ = eventLoop.schedule(() -> warned = false, 1, TimeUnit.MINUTES);
    }
    // Close TLS connections at once, to save the handshake.
    if (tls || refusals == REFUSALS_MAX) {
      var _ = connection.close();
      return;
    }
    refusals++;
    connections.add(connection);
    connection
        .pipeline()
        .addLast(
            new SimpleChannelInboundHandler<Object>() {
              @Override
              protected void channelRead0(ChannelHandlerContext context, Object dropped) {}

              @Override
              public void exceptionCaught(ChannelHandlerContext context, Throwable broken) {
                var _ = context.close();
              }
            });
    var late =
        connection
            .eventLoop()
            .schedule(() -> disconnect(connection), REFUSAL_SECONDS, TimeUnit.SECONDS);
    connection
        .closeFuture()
        .addListener(ended -> {
          refusals--;
          late.cancel(false);
        });
    var _ = connection.writeAndFlush(Unpooled.copiedBuffer(refusal(), UTF_8));
  }

  private String refusal() {
    var body =
        "{\"message\":\"too many connections: the limit is "
            + limits.maxConnections()
            + "; close some and retry\"}";
    return String.join(
        "\r\n",
        "HTTP/1.1 503 Service Unavailable",
        "Content-Type: application/json",
        "Content-Length: " + body.length(),
        "Connection: close",
        "",
        body);
  }

  private static void disconnect(Channel connection) {
    var _ = connection.close();
  }

  /// See [AnonymousConnections#admit].
  boolean admit(Channel connection, HttpRequest request) {
    var header = request.headers().get("Authorization", "");
    return holder == null || anonymous.admit(connection, holder.apply(header));
  }

  Responder responder() {
    return responder;
  }

  ApiLimits limits() {
    return limits;
  }

  Map<String, String> headers() {
    return headers;
  }

  /// Reserves memory for part of a body. False if all bodies together would exceed their limit.
  boolean reserveBody(int bytes) {
    if (bodyBytes.addAndGet(bytes) <= limits.maxBodiesBytes()) {
      return true;
    }
    bodyBytes.addAndGet(-bytes);
    return false;
  }

  void releaseBody(long bytes) {
    bodyBytes.addAndGet(-bytes);
  }

  /// Stops listening, closes the connections and removes the socket.
  @Override
  public void close() throws IOException {
    for (var listener : listeners) {
      listener.close().awaitUninterruptibly();
    }
    connections.close().awaitUninterruptibly();
    eventLoop
        .shutdownGracefully(0, CLOSE_TIMEOUT_S, TimeUnit.SECONDS)
        .awaitUninterruptibly(CLOSE_TIMEOUT_S, TimeUnit.SECONDS);
    if (socketFile != null) {
      socketFile.close();
    }
  }
}
