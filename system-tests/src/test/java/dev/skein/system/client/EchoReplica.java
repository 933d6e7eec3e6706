package dev.skein.system.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.StringValue;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketServerProtocolHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// A task that answers HTTP with its variable `VERSION` and echoes WebSocket messages at target
/// port 80, and echoes gRPC messages at 81. SIGTERM ends it at once, so only a drain saves its
/// requests.
public final class EchoReplica {
  static final String WEB_SOCKET = "/chat";
  static final MethodDescriptor<StringValue, StringValue> ECHO =
      MethodDescriptor.newBuilder(
              ProtoUtils.marshaller(StringValue.getDefaultInstance()),
              ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("test.Echo/Echo")
          .build();

  /// Before each answer: a load nearly always has a request in flight, and costs little.
  private static final long DELAY_MS = 50;

  private static final MultiThreadIoEventLoopGroup LOOP =
      new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

  private EchoReplica() {}

  /// The task's command.
  ///
  /// @param directory for a file with its arguments
  public static List<String> command(Path directory) throws IOException {
    var arguments =
        Files.writeString(
            directory.resolve("replica.arguments"),
            "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Xmx64m -cp \"%s\" %s"
                .formatted(System.getProperty("java.class.path"), EchoReplica.class.getName()));
    return List.of(System.getProperty("java.home") + "/bin/java", "@" + arguments);
  }

  public static void main(String[] arguments) throws Exception {
    NettyServerBuilder.forAddress(address(81))
        .addService(
            ServerServiceDefinition.builder("test.Echo")
                .addMethod(ECHO, ServerCalls.asyncUnaryCall(EchoReplica::echo))
                .build())
        .build()
        .start();
    // Last, because the health check asks here.
    new ServerBootstrap()
        .group(LOOP)
        .channel(NioServerSocketChannel.class)
        .childHandler(
            new ChannelInitializer<>() {
              @Override
              protected void initChannel(Channel channel) {
                channel
                    .pipeline()
                    .addLast(
                        new HttpServerCodec(),
                        new HttpObjectAggregator(1024),
                        new WebSocketServerProtocolHandler(WEB_SOCKET),
                        new Answers());
              }
            })
        .bind(address(80))
        .get();
  }

  private static InetSocketAddress address(int target) {
    return new InetSocketAddress(
        System.getenv("SKEIN_ADDR"), Integer.parseInt(System.getenv("SKEIN_PORT_" + target)));
  }

  private static void echo(StringValue message, StreamObserver<StringValue> answer) {
    later(() -> {
      answer.onNext(message);
      if (message.getValue().isEmpty()) {
        answer.onError(Status.INVALID_ARGUMENT.withDescription("no text").asException());
      } else {
        answer.onCompleted();
      }
    });
  }

  private static void later(Runnable answer) {
    var _ = LOOP.schedule(answer, DELAY_MS, TimeUnit.MILLISECONDS);
  }

  private static final class Answers extends SimpleChannelInboundHandler<Object> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, Object message) {
      var answer = message instanceof TextWebSocketFrame frame ? frame.retain() : version();
      later(() -> {
        var _ = context.writeAndFlush(answer);
      });
    }

    private static Object version() {
      var body = Unpooled.copiedBuffer(System.getenv("VERSION"), UTF_8);
      var answer = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK, body);
      HttpUtil.setContentLength(answer, body.readableBytes());
      return answer;
    }
  }
}
