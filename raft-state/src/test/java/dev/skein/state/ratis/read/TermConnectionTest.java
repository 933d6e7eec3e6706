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
import org.apache.ratis.thirdparty.io.grpc.Server;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerServiceDefinition;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Asking a member that is frozen.
final class TermConnectionTest {
  private @Nullable Server server;

  @AfterEach
  void stop() {
    if (server != null) {
      server.shutdownNow();
    }
  }

  private TermConnection connect(ServerCallHandler<StringValue, Int64Value> handler)
      throws IOException {
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(
                ServerServiceDefinition.builder(TermService.NAME)
                    .addMethod(TermService.TERMS, handler)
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
    try (var connection = connect(frozen)) {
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
}
