package dev.skein.node.identity;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.state.seal.UnlockKey;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Status;
import java.security.KeyPair;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;

/// Obtains a node's certificates: the first with a join token, each further one with the present
/// certificate. Calls block, with a time limit.
public final class CertificateEnrolment {

  private static final int CALL_SECONDS = 10;

  private CertificateEnrolment() {}

  /// A manager's answer.
  ///
  /// @param tunnelPort the UDP port of the tunnel between nodes; 0 unless encryption is on
  public record Issued(NodeIdentity identity, int tunnelPort) {}

  /// Asks a manager for this node's first certificate.
  ///
  /// The first connection trusts no one: it only fetches the root certificate, which must match the
  /// token's digest. The token's secret goes over a second connection, to a server with a valid
  /// manager certificate from that root.
  ///
  /// @param manager `host:port`
  /// @param keys the node's; a retry with the same keys does not create a second node
  /// @param request the request without token and CSR, which are set here
  /// @param connect makes the channel of each connection
  /// @throws io.grpc.StatusRuntimeException if the manager is unreachable or refuses
  /// @throws IllegalArgumentException if the manager and the token belong to different clusters
  public static Issued join(
      String manager,
      JoinToken token,
      KeyPair keys,
      IssueCertificateRequest request,
      InstantSource clock,
      BiFunction<String, ChannelCredentials, ManagedChannelBuilder<?>> connect) {
    var root =
        rootOf(connect.apply(manager, TlsSettings.client(null, JoinTrust.anyServer())).build());
    if (!token.isFor(root.getCertificate())) {
      throw new IllegalArgumentException(
          "remote CA does not match fingerprint: the manager at "
              + manager
              + " is of another swarm than the join token, or its root was rotated since");
    }
    var trusting = TlsSettings.client(null, JoinTrust.managersOf(root, clock.instant()));
    return over(
        connect.apply(manager, trusting).build(),
        channel -> issue(channel, keys, request.toBuilder().setToken(token.toString()).build()));
  }

  /// Renews this node's certificate with a new key, for the role that the cluster now assigns.
  ///
  /// @param manager a channel to a manager, authenticated with the present certificate
  /// @throws io.grpc.StatusRuntimeException if the manager is unreachable, refuses, or answers with
  ///   a certificate of another node
  public static NodeIdentity renew(Channel manager, NodeIdentity present) {
    var renewed =
        issue(
                manager,
                CertificateRequest.newKeyPair(),
                IssueCertificateRequest.getDefaultInstance())
            .identity();
    var issuedFor = renewed.subject().nodeId();
    // A leader before 0.9.0 takes a renewal that a demoted manager forwards for that manager's own.
    if (!issuedFor.equals(present.subject().nodeId())) {
      throw Status.UNAVAILABLE
          .withDescription("the leader issued a certificate for another node, " + issuedFor)
          .asRuntimeException();
    }
    return renewed;
  }

  /// Why a call to a manager failed, down to the root cause, such as an invalid certificate.
  public static String reason(Throwable failure) {
    if (Status.fromThrowable(failure).getCode() == Status.Code.DEADLINE_EXCEEDED) {
      return "no manager answered in time";
    }
    var told = String.valueOf(failure.getMessage());
    for (var cause = failure.getCause(); cause != null; cause = cause.getCause()) {
      if (cause.getMessage() != null) {
        told = cause.getMessage();
      }
    }
    // gRPC appends its channel's pipeline in further lines.
    return told.lines().findFirst().orElse(told);
  }

  private static Issued issue(Channel channel, KeyPair keys, IssueCertificateRequest request) {
    var answer =
        CertificateAuthorityGrpc.newBlockingStub(channel)
            .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
            .issueCertificate(request.toBuilder().setCsr(CertificateRequest.create(keys)).build());
    var identity =
        NodeIdentity.parse(keys.getPrivate(), answer.getCertificate(), answer.getTrustRoot())
            .withUnlockKey(UnlockKey.of(answer.getUnlockKey()));
    return new Issued(identity, answer.getTunnelPort());
  }

  private static GetRootCertificateResponse rootOf(ManagedChannel trustingNobody) {
    return over(
        trustingNobody,
        channel ->
            CertificateAuthorityGrpc.newBlockingStub(channel)
                .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                .getRootCertificate(GetRootCertificateRequest.getDefaultInstance()));
  }

  private static <T> T over(ManagedChannel channel, Function<Channel, T> call) {
    try {
      return call.apply(channel);
    } finally {
      channel.shutdownNow();
    }
  }
}
