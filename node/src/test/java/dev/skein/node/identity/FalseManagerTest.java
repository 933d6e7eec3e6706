package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.IssueCertificateResponse;
import dev.skein.proto.v1.NodeRole;
import io.grpc.Grpc;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.time.Instant;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Servers that have a certificate, and are no manager of this cluster now. Nobody may tell them
/// anything: each kind of client breaks off before its first word.
final class FalseManagerTest {

  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");
  private static final TestAuthority AUTHORITY = new TestAuthority("c1", NOW);

  record Impostor(String what, NodeIdentity identity) {
    @Override
    public String toString() {
      return what;
    }
  }

  private final Queue<String> heard = new ConcurrentLinkedQueue<>();
  private @Nullable Server server;

  static Stream<Impostor> impostors() {
    var manager = NodeRole.NODE_ROLE_MANAGER;
    var expired = NOW.minus(TestAuthority.EXPIRY).minusSeconds(1);
    return Stream.of(
        new Impostor("a worker", AUTHORITY.worker("w1")),
        new Impostor("another cluster's manager", new TestAuthority("c1", NOW).manager("m1")),
        new Impostor("another cluster id", AUTHORITY.issue("m1", manager, "c2", NOW)),
        new Impostor("expired", AUTHORITY.issue("m1", manager, "c1", expired)),
        new Impostor(
            "not valid yet", AUTHORITY.issue("m1", manager, "c1", NOW.plusSeconds(2 * 3600))));
  }

  /// Enrolment limits the time of its calls; the first handshake on a busy machine may take longer.
  @BeforeEach
  void shakeHandsOnce() throws IOException {
    var address = serve(AUTHORITY.manager("m1"));
    var anyone = TlsSettings.client(null, JoinTrust.anyServer());
    var channel = Grpc.newChannelBuilder(address, anyone).build();
    assertThat(Echo.callPatiently(channel)).isNotEmpty();
    channel.shutdownNow();
    stop();
    heard.clear();
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.shutdownNow();
    }
  }

  /// The root is all that a joining node knows of its cluster.
  static Stream<Impostor> impostorsForAJoiningNode() {
    return impostors().filter(impostor -> !impostor.what.equals("another cluster id"));
  }

  @ParameterizedTest
  @MethodSource("impostorsForAJoiningNode")
  void aJoiningNodeKeepsItsTokenToItself(Impostor impostor) throws IOException {
    var address = serve(impostor.identity);
    var token = JoinToken.create(AUTHORITY.root.getDigest(), new SecureRandom());

    assertThatThrownBy(() ->
            CertificateEnrolment.join(
                address,
                token,
                CertificateRequest.newKeyPair(),
                IssueCertificateRequest.getDefaultInstance(),
                () -> NOW,
                Grpc::newChannelBuilder))
        .hasMessageContaining("UNAVAILABLE");
    assertThat(heard).containsExactly("root certificate?");
  }

  @ParameterizedTest
  @MethodSource("impostors")
  void aMemberSaysNothing(Impostor impostor) throws Exception {
    var address = serve(impostor.identity);
    for (var member : List.of(AUTHORITY.manager("m2"), AUTHORITY.worker("w2"))) {
      var tls = new NodeTls(member, () -> NOW);
      try (var channels = new ManagerChannels(tls.channelCredentials())) {
        assertThatThrownBy(() -> CertificateEnrolment.renew(channels.to(address), member))
            .hasMessageContaining("UNAVAILABLE");
        var end = new CompletableFuture<String>();
        var session =
            DispatcherGrpc.newStub(channels.to(address))
                .session(
                    new StreamObserver<>() {
                      @Override
                      public void onNext(DispatcherMessage message) {
                        end.complete("answered");
                      }

                      @Override
                      public void onError(Throwable failure) {
                        end.complete(String.valueOf(failure.getMessage()));
                      }

                      @Override
                      public void onCompleted() {
                        end.complete("completed");
                      }
                    });
        session.onNext(AgentMessage.getDefaultInstance());
        assertThat(end.get(60, TimeUnit.SECONDS)).contains("UNAVAILABLE");
      }
    }
    assertThat(heard).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("impostors")
  void raftTrustsItOnNeitherSide(Impostor impostor) throws Exception {
    var member = new NodeTls(AUTHORITY.manager("m2"), () -> NOW);
    var raft = context(member.keyManager(), member.managersOnly());
    var theirs = new NodeTls(impostor.identity, () -> NOW);
    var impostors = context(theirs.keyManager(), JoinTrust.anyServer());

    assertThat(handshake(raft, impostors)).startsWith("the client refuses");
    assertThat(handshake(impostors, raft)).startsWith("the server refuses");
  }

  private static SSLContext context(KeyManager keys, TrustManager trust) throws Exception {
    var context = SSLContext.getInstance("TLSv1.3");
    context.init(new KeyManager[] {keys}, new TrustManager[] {trust}, null);
    return context;
  }

  /// Who breaks off the handshake, and why.
  private static String handshake(SSLContext client, SSLContext server) throws Exception {
    try (var listener =
            (SSLServerSocket)
                server
                    .getServerSocketFactory()
                    .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
        var called =
            (SSLSocket)
                client
                    .getSocketFactory()
                    .createSocket(listener.getInetAddress(), listener.getLocalPort())) {
      listener.setNeedClientAuth(true);
      var served = CompletableFuture.supplyAsync(() -> serveOne(listener));
      try {
        called.startHandshake();
      } catch (IOException e) {
        if (e.getCause() instanceof CertificateException refused) {
          return "the client refuses: " + refused.getMessage();
        }
      }
      return served.get(60, TimeUnit.SECONDS);
    }
  }

  private static String serveOne(SSLServerSocket listener) {
    try (var accepted = (SSLSocket) listener.accept()) {
      accepted.startHandshake();
      return "both agree";
    } catch (IOException refused) {
      return "the server refuses: " + refused.getMessage();
    }
  }

  /// Serves whoever comes, as the impostor, and notes all that it is told.
  private String serve(NodeIdentity identity) throws IOException {
    var tls = new NodeTls(identity, () -> NOW);
    var started =
        NettyServerBuilder.forAddress(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                TlsSettings.server(tls.keyManager(), JoinTrust.anyServer()))
            .addService(new Authority())
            .addService(new Dispatcher())
            .build()
            .start();
    server = started;
    return "127.0.0.1:" + started.getPort();
  }

  private final class Authority extends CertificateAuthorityGrpc.CertificateAuthorityImplBase {
    @Override
    public void getRootCertificate(
        GetRootCertificateRequest request, StreamObserver<GetRootCertificateResponse> observer) {
      heard.add("root certificate?");
      observer.onNext(
          GetRootCertificateResponse.newBuilder()
              .setCertificate(AUTHORITY.root.getCertificate())
              .build());
      observer.onCompleted();
    }

    @Override
    public void issueCertificate(
        IssueCertificateRequest request, StreamObserver<IssueCertificateResponse> observer) {
      heard.add("the token " + request.getToken());
      observer.onCompleted();
    }
  }

  private final class Dispatcher extends DispatcherGrpc.DispatcherImplBase {
    @Override
    public StreamObserver<AgentMessage> session(StreamObserver<DispatcherMessage> observer) {
      heard.add("a session");
      observer.onCompleted();
      return new StreamObserver<>() {
        @Override
        public void onNext(AgentMessage message) {
          heard.add(message.toString());
        }

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {}
      };
    }
  }
}
