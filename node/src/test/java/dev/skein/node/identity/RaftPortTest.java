package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Int64Value;
import com.google.protobuf.StringValue;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.RaftTls;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.seal.Keyring;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The port of a real Raft member, called by a client that would resume its sessions.
final class RaftPortTest {

  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  private final TestAuthority authority = new TestAuthority("c1", NOW);
  private volatile Instant now = NOW;

  @Test
  void eachConnectionShowsAValidCertificateOfAManager(@TempDir Path directory) throws Exception {
    var random = new SecureRandom();
    int port;
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    var self = new RaftMember("r1", "127.0.0.1", port);
    var tls = new NodeTls(authority.manager("m1"), () -> now);
    var config =
        new RaftConfig(
            "c1",
            self,
            "127.0.0.1",
            directory.resolve("raft"),
            List.of(self),
            RaftTiming.DEFAULT,
            new RaftTls(tls.keyManager(), tls.managersOnly()),
            RaftConfig.SNAPSHOT_ENTRIES);
    try (var raft =
        new RaftNode(
            config,
            new ClusterStateMachine(),
            Keyring.generate(random),
            new RaftListener() {},
            random,
            System::nanoTime)) {
      raft.start();
      var manager = channel(port, authority.manager("m2"));
      var worker = channel(port, authority.worker("w1"));
      try {
        // The first handshake of a busy machine may take longer than the port allows.
        assertThat(ask(manager, CallOptions.DEFAULT.withWaitForReady())).isEqualTo(Status.Code.OK);
        assertThat(ask(worker, CallOptions.DEFAULT)).isEqualTo(Status.Code.UNAVAILABLE);

        now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);
        manager.enterIdle();
        assertThat(ask(manager, CallOptions.DEFAULT)).isNotEqualTo(Status.Code.OK);
      } finally {
        manager.shutdownNow();
        worker.shutdownNow();
      }
    }
  }

  /// Its later connections resume the session of the first, if the server lets them.
  private static ManagedChannel channel(int port, NodeIdentity identity) {
    var credentials =
        TlsChannelCredentials.newBuilder()
            .keyManager(new NodeTls(identity, () -> NOW).keyManager())
            .trustManager(JoinTrust.anyServer())
            .build();
    return Grpc.newChannelBuilder("127.0.0.1:" + port, credentials).build();
  }

  /// Asks the member for its term.
  static Status.Code ask(Channel channel, CallOptions options) {
    var method =
        MethodDescriptor.<StringValue, Int64Value>newBuilder()
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName("skein.raft.Terms/Terms")
            .setRequestMarshaller(ProtoUtils.marshaller(StringValue.getDefaultInstance()))
            .setResponseMarshaller(ProtoUtils.marshaller(Int64Value.getDefaultInstance()))
            .build();
    try {
      var term =
          ClientCalls.blockingUnaryCall(
              channel,
              method,
              options.withDeadlineAfter(60, TimeUnit.SECONDS),
              StringValue.of("r1"));
      assertThat(term.getValue()).isNotNegative();
      return Status.Code.OK;
    } catch (StatusRuntimeException refused) {
      return refused.getStatus().getCode();
    }
  }
}
