package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static dev.skein.ingress.http.TestProxy.endpoint;
import static dev.skein.ingress.http.TestProxy.service;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.StringValue;
import dev.skein.ingress.Await;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.Route;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.InsecureServerCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCredentials;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class GrpcProxyTest {
  /// With a dot, because gRPC names no other host in its hello.
  private static final String HOST = "grpc.test";

  private static final Metadata.Key<String> REASON =
      Metadata.Key.of("reason", Metadata.ASCII_STRING_MARSHALLER);
  private static final MethodDescriptor<StringValue, StringValue> ECHO =
      MethodDescriptor.newBuilder(
              ProtoUtils.marshaller(StringValue.getDefaultInstance()),
              ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
          .setFullMethodName("test.Echo/Echo")
          .build();

  private final TestProxy front = new TestProxy();
  private final Replicas replicas = new Replicas();
  private final CompletableFuture<Status> cancelled = new CompletableFuture<>();
  private final ManagedChannel channel;

  GrpcProxyTest() throws Exception {
    front.certify(HOST);
    front.serve(route(), server("a", 100));
    var credentials =
        TlsChannelCredentials.newBuilder().trustManager(front.trust().getTrustManagers()).build();
    channel =
        NettyChannelBuilder.forAddress(new InetSocketAddress(LOOPBACK, front.https), credentials)
            .overrideAuthority(HOST)
            .build();
    replicas.closing(channel::shutdownNow);
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    replicas.close();
    front.close();
  }

  @Test
  void callsOfOneConnectionTakeTurns() throws Exception {
    front.serve(route(), server("a", 100), server("b", 100));
    assertThat(List.of(unary("1"), unary("1"))).containsExactlyInAnyOrder("a1", "b1");
  }

  @Test
  void aReplicaThatIsUnavailableIsEjectedButOneThatRejectsRequestsIsNot() throws Exception {
    front.serve(route(), server("a", 100), server("b", 100));
    assertThat(failuresOf100("ABORTED at b")).isEqualTo(50);
    assertThat(failuresOf100("UNAVAILABLE at b")).isBetween(8, 25);
  }

  private int failuresOf100(String text) {
    int failures = 0;
    for (int i = 0; i < 100; i++) {
      try {
        var _ = unary(text);
      } catch (StatusRuntimeException _) {
        failures++;
      }
    }
    return failures;
  }

  @Test
  void aCallHasTheIdOfItsLogLine() {
    var key = Metadata.Key.of("x-request-id", Metadata.ASCII_STRING_MARSHALLER);
    var failure = catchThrowableOfType(StatusRuntimeException.class, () -> unary("fail"));
    Await.until("it is logged", () -> !front.log.isEmpty());
    assertThat(front.log.element())
        .contains("\"request_id\":\"" + failure.getTrailers().get(key) + "\"");
  }

  @Test
  void aStatusArrivesWithItsTrailers() {
    assertThatThrownBy(() -> unary("fail"))
        .isInstanceOfSatisfying(
            StatusRuntimeException.class,
            e -> {
              assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.ABORTED);
              assertThat(e.getTrailers().get(REASON)).isEqualTo("asked");
            });
    front.apply(service().addRoutes(route().setPath("/other")));
    assertThatThrownBy(() -> unary("1")).hasMessageStartingWith("UNIMPLEMENTED");
  }

  @Test
  void aServerStreamsMoreThanAnyWindow() {
    var answers = ClientCalls.blockingServerStreamingCall(call(), StringValue.of("many"));
    int count = 0;
    for (; answers.hasNext(); answers.next()) {
      count++;
    }
    assertThat(count).isEqualTo(200);
  }

  @Test
  void bothSidesStreamUntilTheClientCancels() throws Exception {
    var call = ClientCalls.blockingBidiStreamingCall(channel, ECHO, CallOptions.DEFAULT);
    var text = "x".repeat(300_000);
    for (int i = 0; i < 10; i++) {
      call.write(StringValue.of(text));
      assertThat(call.read().getValue()).hasSize(text.length() + 1);
    }

    call.cancel("enough", null);
    assertThat(cancelled.get().getCode()).isEqualTo(Status.Code.CANCELLED);
  }

  @Test
  void aClientStreamsAndThenEnds() throws Exception {
    var call = ClientCalls.blockingClientStreamingCall(channel, ECHO, CallOptions.DEFAULT);
    for (var text : List.of("", "", "end")) {
      call.write(StringValue.of(text));
    }
    call.halfClose();
    assertThat(call.read().getValue()).isEqualTo("aend");
    assertThat(call.read()).isNull();
  }

  @Test
  void callsBeyondAReplicasLimitGetFurtherConnections() throws Exception {
    front.serve(route(), server("narrow", 2));
    var calls =
        IntStream.range(0, 9)
            .mapToObj(
                _ -> ClientCalls.blockingBidiStreamingCall(channel, ECHO, CallOptions.DEFAULT))
            .toList();
    for (var call : calls) {
      call.write(StringValue.of("1"));
      assertThat(call.read().getValue()).isEqualTo("narrow1");
    }
  }

  @Test
  void aRouteWithH2cSpeaksItForAClientOfHttp11() throws Exception {
    front.certify(TestProxy.HOST);
    front.serve(TestProxy.route().setH2C(true), server("a", 100));
    try (var client = front.client(HttpClient.Version.HTTP_1_1)) {
      var answer =
          client.send(HttpRequest.newBuilder(front.uri("/")).build(), BodyHandlers.ofString());
      assertThat(answer.body()).contains("Content-Type is missing");
    }
  }

  @Test
  void aReplicaWithoutHttp2IsUnavailableAtOnce() throws Exception {
    front.serve(route(), replicas.server("old"));
    assertThatThrownBy(() -> unary("1")).hasMessageContaining("502");
  }

  @Test
  void aRouteWithHttpsGetsHttp2ByAlpn() throws Exception {
    var tls = TlsServerCredentials.newBuilder().keyManager(front.keys()).build();
    front.serve(route().setHttps(true).setCompress(true), server("a", 100, tls));
    assertThat(unary("1")).isEqualTo("a1");
    assertThat(ClientCalls.blockingServerStreamingCall(call(), StringValue.of("many")))
        .toIterable()
        .hasSize(200);
  }

  private static Route.Builder route() {
    return TestProxy.route().setHost(HOST);
  }

  private ClientCall<StringValue, StringValue> call() {
    return channel.newCall(ECHO, CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS));
  }

  private String unary(String text) {
    return ClientCalls.blockingUnaryCall(call(), StringValue.of(text)).getValue();
  }

  private MeshEndpoint server(String name, int streams) throws IOException {
    return server(name, streams, InsecureServerCredentials.create());
  }

  private MeshEndpoint server(String name, int streams, ServerCredentials credentials)
      throws IOException {
    var service =
        ServerServiceDefinition.builder("test.Echo")
            .addMethod(ECHO, ServerCalls.asyncBidiStreamingCall(out -> echo(name, out)))
            .build();
    var server =
        NettyServerBuilder.forAddress(new InetSocketAddress(LOOPBACK, 0), credentials)
            .maxConcurrentCallsPerConnection(streams)
            .addService(service)
            .build()
            .start();
    replicas.closing(server::shutdownNow);
    return endpoint(name, server.getPort());
  }

  private StreamObserver<StringValue> echo(String name, StreamObserver<StringValue> out) {
    return new StreamObserver<>() {
      private boolean failed;

      @Override
      public void onNext(StringValue message) {
        switch (message.getValue()) {
          case "" -> {}
          case "many" ->
              IntStream.range(0, 200).forEach(_ -> out.onNext(StringValue.of("x".repeat(50_000))));
          case "fail" -> {
            var trailers = new Metadata();
            trailers.put(REASON, "asked");
            failed = true;
            out.onError(Status.ABORTED.asException(trailers));
          }
          case String text when text.endsWith(" at " + name) -> {
            failed = true;
            out.onError(Status.Code.valueOf(text.split(" ", -1)[0]).toStatus().asException());
          }
          default -> out.onNext(StringValue.of(name + message.getValue()));
        }
      }

      @Override
      public void onError(Throwable cause) {
        cancelled.complete(Status.fromThrowable(cause));
      }

      @Override
      public void onCompleted() {
        if (!failed) {
          out.onCompleted();
        }
      }
    };
  }
}
