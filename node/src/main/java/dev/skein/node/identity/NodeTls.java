package dev.skein.node.identity;

import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.worker.transfer.PeerTls;
import io.grpc.ChannelCredentials;
import io.grpc.ServerCredentials;
import java.net.Socket;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// This node's side of every TLS connection. Thread-safe.
///
/// Each handshake uses the present identity, so a renewed certificate takes effect without
/// restarting connections or servers.
public final class NodeTls {

  private static final Logger LOG = LoggerFactory.getLogger(NodeTls.class);
  private static final Duration TELL_AGAIN = Duration.ofMinutes(1);

  private final InstantSource clock;
  private volatile @Nullable Instant toldAt;
  private volatile NodeIdentity identity;

  public NodeTls(NodeIdentity identity, InstantSource clock) {
    this.identity = identity;
    this.clock = clock;
  }

  public NodeIdentity identity() {
    return identity;
  }

  public void use(NodeIdentity renewed) {
    identity = renewed;
  }

  /// For a manager's server. Callers may come without a certificate, as joining nodes do; a
  /// certificate must be a member's. It may be expired, so that the node can renew it;
  /// [dev.skein.manager.rpc.auth.CallerInterceptor] allows nothing else.
  public ServerCredentials serverCredentials() {
    var trust = new ChainTrust(this::checkCaller, ChainTrust.refusing("this trusts callers only"));
    return TlsSettings.server(keyManager(), trust);
  }

  /// For calls to a manager.
  public ChannelCredentials channelCredentials() {
    return TlsSettings.client(keyManager(), managersOnly());
  }

  /// Trusts only managers of this cluster, as client and as server: for Raft.
  public X509ExtendedTrustManager managersOnly() {
    return new ChainTrust(this::checkManager, this::checkManager);
  }

  /// For transfers between any two members.
  public PeerTls peers() {
    return (socket, calling) -> {
      var trust = new ChainTrust(this::checkMember, this::checkMember);
      var secured = TlsSettings.between(socket, calling, keyManager(), trust);
      var certificate = (X509Certificate) secured.getSession().getPeerCertificates()[0];
      return new PeerTls.Secured(secured, NodeSubject.of(certificate).nodeId());
    };
  }

  public X509ExtendedKeyManager keyManager() {
    return new PresentKey();
  }

  /// Presents the current identity. The alias names one certificate, so that a handshake during a
  /// renewal doesn't mix two.
  private final class PresentKey extends X509ExtendedKeyManager {

    private volatile @Nullable NodeIdentity previous;
    private volatile @Nullable NodeIdentity shown;

    private String alias() {
      var now = identity;
      if (!now.equals(shown)) {
        previous = shown;
        shown = now;
      }
      return aliasOf(now);
    }

    private static String aliasOf(NodeIdentity identity) {
      return identity.certificate().getSerialNumber().toString();
    }

    private @Nullable NodeIdentity named(String alias) {
      for (var candidate : new @Nullable NodeIdentity[] {identity, previous}) {
        if (candidate != null && aliasOf(candidate).equals(alias)) {
          return candidate;
        }
      }
      return null;
    }

    @Override
    public X509Certificate @Nullable [] getCertificateChain(String alias) {
      var named = named(alias);
      return named == null ? null : new X509Certificate[] {named.certificate()};
    }

    @Override
    public @Nullable PrivateKey getPrivateKey(String alias) {
      var named = named(alias);
      return named == null ? null : named.key();
    }

    @Override
    public String chooseClientAlias(
        String[] keyTypes, Principal @Nullable [] issuers, @Nullable Socket socket) {
      return alias();
    }

    @Override
    public String chooseServerAlias(
        String keyType, Principal @Nullable [] issuers, @Nullable Socket socket) {
      return alias();
    }

    @Override
    public @Nullable String chooseEngineClientAlias(
        String[] keyTypes, Principal @Nullable [] issuers, @Nullable SSLEngine engine) {
      return alias();
    }

    @Override
    public @Nullable String chooseEngineServerAlias(
        String keyType, Principal @Nullable [] issuers, @Nullable SSLEngine engine) {
      return "EC".equals(keyType) ? alias() : null;
    }

    @Override
    public String[] getClientAliases(String keyType, Principal @Nullable [] issuers) {
      return new String[] {alias()};
    }

    @Override
    public String[] getServerAliases(String keyType, Principal @Nullable [] issuers) {
      return new String[] {alias()};
    }
  }

  /// Logs the reason, as callers only see a failed connection. At most once a minute, as peers may
  /// retry often.
  private void tell(CertificateException refusal) {
    var now = clock.instant();
    var last = toldAt;
    if (last == null || Duration.between(last, now).abs().compareTo(TELL_AGAIN) > 0) {
      toldAt = now;
      LOG.warn("no connection with a manager: {}", refusal.getMessage());
    }
  }

  /// Trusts managers of this cluster with valid certificates.
  private void checkManager(X509Certificate certificate) throws CertificateException {
    try {
      TrustedSubject.requireManager(checkMember(certificate));
    } catch (CertificateException refusal) {
      tell(refusal);
      throw refusal;
    }
  }

  /// Trusts members of this cluster with valid certificates.
  private NodeSubject checkMember(X509Certificate certificate) throws CertificateException {
    var present = identity;
    return TrustedSubject.of(
        certificate, present.roots(), present.subject().clusterId(), clock.instant());
  }

  /// Trusts members of this cluster, even with expired certificates.
  private void checkCaller(X509Certificate certificate) throws CertificateException {
    var present = identity;
    var _ = TrustedSubject.ofAnyDate(certificate, present.roots(), present.subject().clusterId());
  }
}
