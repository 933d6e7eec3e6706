package dev.skein.state.ratis.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.TestCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.thirdparty.com.google.protobuf.Int64Value;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.Server;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerServiceDefinition;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ServerCalls;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Asking a member that is frozen, or runs an earlier release.
final class TermConnectionTest {
  private @Nullable Server server;

  @AfterEach
  void stop() {
    if (server != null) {
      server.shutdownNow();
    }
  }

  private TermConnection connect(
      MethodDescriptor<StringValue, Int64Value> method,
      ServerCallHandler<StringValue, Int64Value> handler)
      throws IOException {
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(
                ServerServiceDefinition.builder(TermService.NAME)
                    .addMethod(method, handler)
                    .build())
            .build()
            .start();
    return new TermConnection(new RaftMember("m2", "127.0.0.1", server.getPort()), null, () -> 0);
  }

  /// The answer; -1 if there is none, as on a busy machine at any time.
  private static long ask(TermConnection connection) {
    return connection.ask().exceptionally(_ -> -1L).join();
  }

  @Test
  void aLateAnswerDoesNotCountForALaterQuestion() throws Exception {
    var thawed = new CompletableFuture<Void>();
    var term = new AtomicLong();
    ServerCallHandler<StringValue, Int64Value> frozen =
        (call, _) -> {
          call.sendHeaders(new Metadata());
          call.request(Integer.MAX_VALUE);
          return new ServerCall.Listener<>() {
            @Override
            public void onMessage(StringValue asked) {
              thawed.join();
              call.sendMessage(Int64Value.of(term.incrementAndGet()));
            }
          };
        };
    try (var connection = connect(TermService.TERMS, frozen)) {
      var first = connection.ask();
      for (var i = 1; i < RaftLimits.UNANSWERED_MAX; i++) {
        var _ = connection.ask();
      }
      assertThatThrownBy(connection.ask()::join).hasMessageContaining("too many questions");
      assertThatThrownBy(() -> first.get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(TimeoutException.class);

      thawed.complete(null);
      var heard = new AtomicLong();
      TestCluster.await("an answer", () -> heard.updateAndGet(_ -> ask(connection)) > 0);
      assertThat(heard).hasValueGreaterThan(RaftLimits.UNANSWERED_MAX);
    } finally {
      thawed.complete(null);
    }
  }

  @Test
  void aMemberOfAnEarlierReleaseGetsACallForEachQuestion() throws Exception {
    var term = new AtomicLong();
    var unary = TermService.TERM.toBuilder().setType(MethodDescriptor.MethodType.UNARY).build();
    ServerCallHandler<StringValue, Int64Value> older =
        ServerCalls.asyncUnaryCall((_, answer) -> {
          answer.onNext(Int64Value.of(term.incrementAndGet()));
          answer.onCompleted();
        });
    try (var connection = connect(unary, older)) {
      TestCluster.await("a third answer", () -> ask(connection) >= 3);
    }
  }
}
