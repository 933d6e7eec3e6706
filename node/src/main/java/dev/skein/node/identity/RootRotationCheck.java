package dev.skein.node.identity;

import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;

/// Refuses new calls on a connection that has outlived the root of its certificate. Thread-safe.
public record RootRotationCheck(NodeTls tls) implements ServerInterceptor {
  /// The session's value that saves a check of the signature for each call.
  private static final String ISSUER = "skein-issuer";

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    var session = call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
    if (session != null && isTrusted(session)) {
      return next.startCall(call, headers);
    }
    call.close(
        Status.UNAUTHENTICATED.withDescription("the certificate's root was rotated out"),
        new Metadata());
    return new ServerCall.Listener<>() {};
  }

  private boolean isTrusted(SSLSession session) {
    var roots = tls.identity().roots();
    if (session.getValue(ISSUER) instanceof X509Certificate known) {
      return roots.contains(known);
    }
    try {
      var shown = (X509Certificate) session.getPeerCertificates()[0];
      var issuer =
          roots.stream().filter(root -> TrustedSubject.isSignedBy(root, shown)).findFirst();
      issuer.ifPresent(root -> session.putValue(ISSUER, root));
      return issuer.isPresent();
    } catch (SSLPeerUnverifiedException anonymous) {
      // A joining node, which has no certificate to lose.
      return true;
    }
  }
}
