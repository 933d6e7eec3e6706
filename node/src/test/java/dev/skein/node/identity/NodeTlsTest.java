package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Real TLS over loopback; the service answers with the node that called.
class NodeTlsTest {

  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  private final TestAuthority authority = new TestAuthority("c1", NOW);
  private final NodeTls serverTls = new NodeTls(authority.manager("m1"), this::now);
  private final List<ManagedChannel> channels = new ArrayList<>();
  private final List<Boolean> fromManager = new CopyOnWriteArrayList<>();
  private final List<Principal> principals = new CopyOnWriteArrayList<>();
  private volatile Instant now = NOW;
  private Server server;

  private Instant now() {
    return now;
  }

  @BeforeEach
  void start() throws IOException {
    server = serve(serverTls, this::now);
  }

  private Server serve(NodeTls tls, InstantSource clock) throws IOException {
    var callers =
        CallerInterceptor.forRemoteCalls(
            (id, certified) -> id.equals("removed") ? NodeRole.NODE_ROLE_UNSPECIFIED : certified,
            clock);
    return NettyServerBuilder.forAddress(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), tls.serverCredentials())
        .addService(new Echo())
        .intercept(
            new ServerInterceptor() {
              @Override
              public <Q, R> ServerCall.Listener<Q> interceptCall(
                  ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
                principals.add(Principals.CURRENT.get());
                return next.startCall(call, headers);
              }
            })
        .intercept(callers)
        .intercept(
            new ServerInterceptor() {
              @Override
              public <Q, R> ServerCall.Listener<Q> interceptCall(
                  ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
                fromManager.add(callers.isFromManager(call, headers));
                return next.startCall(call, headers);
              }
            })
        .build()
        .start();
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    server.shutdownNow();
  }

  @Test
  void aMemberIsKnownByItsCertificate() {
    assertThat(callAs(authority.worker("w1"))).isEqualTo("w1 NODE_ROLE_WORKER");
    assertThat(callAs(authority.manager("m2"))).isEqualTo("m2 NODE_ROLE_MANAGER");
  }

  @Test
  void onlyAManagerVouchesForAUserAndOneThatNamesNoneIsAnAdmin() {
    var alice =
        Principal.newBuilder().setUser("alice").setRole(UserRole.USER_ROLE_DEPLOYER).build();
    var vouching = Principals.vouching(() -> alice);

    call(ClientInterceptors.intercept(channelTo(server, authority.manager("m2")), vouching));
    call(ClientInterceptors.intercept(channelTo(server, authority.worker("w1")), vouching));
    callAs(authority.manager("m3"));

    assertThat(principals)
        .map(each -> each.getUser() + " " + each.getRole() + " " + each.getForwardedBy())
        .containsExactly(
            "alice USER_ROLE_DEPLOYER m2",
            "node=w1 USER_ROLE_UNSPECIFIED ",
            "node=m3 USER_ROLE_ADMIN ");
  }

  @Test
  void onlyAManagersOwnCallsMayRunOnTheNetworkThread() {
    var expiring =
        channelTo(server, new NodeTls(authority.manager("m2"), () -> NOW).channelCredentials());
    var forwarding =
        MetadataUtils.newAttachHeadersInterceptor(
            CallerInterceptor.onBehalfOf(new Caller("w1", NodeRole.NODE_ROLE_WORKER, null)));
    call(expiring);
    call(ClientInterceptors.intercept(expiring, forwarding));
    callAs(authority.worker("w1"));
    assertThatThrownBy(() -> callAs(authority.manager("removed")))
        .hasMessageContaining("not a member");
    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);
    assertThatThrownBy(() -> call(expiring)).hasMessageContaining("can only be renewed");

    assertThat(fromManager).containsExactly(true, false, false, false, false);
  }

  @Test
  void aCertificateOfAnotherClusterIsRefusedOnBothSides() {
    var other = new TestAuthority("c2", NOW);

    assertThatThrownBy(() -> callAs(other.manager("m9")))
        .isInstanceOf(StatusRuntimeException.class);
  }

  @Test
  void aCertificateOfTheSameRootButAnotherClusterIdIsRefused() {
    var tls = new NodeTls(authority.manager("m1"), this::now);
    var subject = tls.identity().certificate();

    assertThatThrownBy(() -> TrustedSubject.of(subject, tls.identity().roots(), "c2", NOW))
        .hasMessageContaining("is a member of cluster c1, not of c2");
  }

  @Test
  void anExpiredCertificateIsRefusedAndTheMessageSaysSince() {
    var worker = authority.worker("w1");
    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);

    assertThatThrownBy(() -> callAs(worker)).isInstanceOf(StatusRuntimeException.class);
    assertThatThrownBy(() -> TrustedSubject.of(worker.certificate(), worker.roots(), "c1", now))
        .hasMessageContaining("the certificate of node w1 expired on");
  }

  @Test
  void anExpiredCertificateCanBeRenewedAndTheRenewerHearsHowOldItIs() {
    var tls = new NodeTls(authority.worker("w1"), () -> NOW);
    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);

    assertThatThrownBy(() ->
            CertificateEnrolment.renew(channelTo(server, tls.channelCredentials()), tls.identity()))
        .hasMessageContaining("w1 asks, valid until " + NOW.plus(TestAuthority.EXPIRY));
  }

  @Test
  void aClockThatIsBehindByLessThanAnHourDoesNoHarm() {
    now = NOW.minus(Duration.ofMinutes(59));

    assertThat(callAs(authority.worker("w1"))).startsWith("w1");
  }

  @Test
  void aRemovedNodesCertificateIsRefusedThoughItIsInDate() {
    assertThatThrownBy(() -> callAs(authority.worker("removed")))
        .hasMessageContaining("PERMISSION_DENIED")
        .hasMessageContaining("not a member");
  }

  @Test
  void aRenewedCertificateIsInUseWithoutARestart() {
    var first = serverTls.identity().certificate().getSerialNumber();
    assertThat(callAs(authority.worker("w1"))).startsWith("w1");

    serverTls.use(authority.manager("m1"));
    now = NOW.plus(Duration.ofDays(1));

    assertThat(callAs(authority.worker("w2"))).startsWith("w2");
    assertThat(serverTls.identity().certificate().getSerialNumber()).isNotEqualTo(first);
  }

  @Test
  void aNewConnectionShowsTheRenewedCertificateAndResumesNoSessionOfTheOldOne() {
    var tls = new NodeTls(authority.worker("w1"), this::now);
    var credentials = tls.channelCredentials();
    assertThat(call(channelTo(server, credentials))).isEqualTo("w1 NODE_ROLE_WORKER");
    assertThat(call(channelTo(server, credentials))).isEqualTo("w1 NODE_ROLE_WORKER");

    tls.use(authority.manager("w1"));

    assertThat(call(channelTo(server, credentials))).isEqualTo("w1 NODE_ROLE_MANAGER");
  }

  @Test
  void eachConnectionIsCheckedThoughOnesBeforeItWereTrusted() {
    var credentials = new NodeTls(authority.worker("w1"), () -> NOW).channelCredentials();
    assertThat(call(channelTo(server, credentials))).startsWith("w1");
    assertThat(call(channelTo(server, credentials))).startsWith("w1");

    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);

    assertThatThrownBy(() -> call(channelTo(server, credentials)))
        .isInstanceOf(StatusRuntimeException.class);
  }

  @Test
  void aConnectionMadeAnewResumesNoSession() {
    var channel =
        channelTo(server, new NodeTls(authority.worker("w1"), () -> NOW).channelCredentials());
    assertThat(call(channel)).startsWith("w1");

    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);
    channel.enterIdle();

    assertThatThrownBy(() -> call(channel)).isInstanceOf(StatusRuntimeException.class);
  }

  @Test
  void aRootThatHasExpiredIsTrustedStillBecauseItIsKnownByItsKey() throws IOException {
    var old = new TestAuthority("c1", NOW.minus(Duration.ofDays(21 * 365)));
    var manager = old.issue("m1", NodeRole.NODE_ROLE_MANAGER, "c1", NOW);
    var worker = old.issue("w1", NodeRole.NODE_ROLE_WORKER, "c1", NOW);
    server.shutdownNow();
    server = serve(new NodeTls(manager, this::now), this::now);

    assertThat(callAs(worker)).startsWith("w1");
  }

  @Test
  void onlyTls13IsSpoken() throws Exception {
    for (var protocol : List.of("TLSv1.2", "TLSv1.3")) {
      var context = SSLContext.getInstance("TLS");
      context.init(null, new TrustManager[] {JoinTrust.anyServer()}, null);
      try (var socket =
          (SSLSocket)
              context
                  .getSocketFactory()
                  .createSocket(InetAddress.getLoopbackAddress(), server.getPort())) {
        socket.setEnabledProtocols(new String[] {protocol});
        if (protocol.equals("TLSv1.3")) {
          socket.startHandshake();
          assertThat(socket.getSession().getProtocol()).isEqualTo(protocol);
        } else {
          assertThatThrownBy(socket::startHandshake).isInstanceOf(SSLHandshakeException.class);
        }
      }
    }
  }

  @Test
  void aJoinerRefusesAManagerOfAnotherSwarmBeforeItTellsTheSecret() {
    var token = JoinToken.create(new TestAuthority("c2", NOW).root.getDigest(), new SecureRandom());

    assertThatThrownBy(() ->
            CertificateEnrolment.join(
                "127.0.0.1:" + server.getPort(),
                token,
                CertificateRequest.newKeyPair(),
                IssueCertificateRequest.getDefaultInstance(),
                this::now,
                Grpc::newChannelBuilder))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("remote CA does not match fingerprint");
  }

  private String callAs(NodeIdentity identity) {
    return call(channelTo(server, identity));
  }

  private ManagedChannel channelTo(Server to, NodeIdentity identity) {
    return channelTo(to, new NodeTls(identity, this::now).channelCredentials());
  }

  private ManagedChannel channelTo(Server to, ChannelCredentials credentials) {
    var channel = Grpc.newChannelBuilder("127.0.0.1:" + to.getPort(), credentials).build();
    channels.add(channel);
    return channel;
  }

  private static String call(Channel channel) {
    return Echo.call(channel);
  }
}
