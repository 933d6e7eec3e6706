package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.OpenSslContextOption;
import io.netty.handler.ssl.OpenSslSessionContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.security.GeneralSecurityException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The certificates and ACME challenges that a node serves. A certificate's SSL context is created
/// at its first handshake. One thread changes the table while others read.
final class CertificateTable implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CertificateTable.class);

  /// The TLS 1.2 ciphers: forward secrecy and AEAD only. Those of TLS 1.3 are fixed in BoringSSL.
  private static final List<String> CIPHERS =
      List.of(
          "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
          "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
          "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
          "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
          "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
          "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
          "TLS_AES_128_GCM_SHA256",
          "TLS_AES_256_GCM_SHA384",
          "TLS_CHACHA20_POLY1305_SHA256");

  private final Map<String, Entry> byName = new ConcurrentHashMap<>();
  private final Entry unnamed = new Entry(ServedCertificate.getDefaultInstance());

  void apply(RoutingUpdate update) {
    var outdated =
        new HashSet<>(update.getComplete() ? byName.keySet() : update.getRemovedCertificatesList());
    for (var certificate : update.getCertificatesList()) {
      // Loads the native library here, and not on an event loop.
      var _ = OpenSsl.isAvailable();
      outdated.remove(certificate.getName());
      byName.computeIfAbsent(certificate.getName(), _ -> new Entry(certificate)).set(certificate);
    }
    for (var name : outdated) {
      var entry = byName.remove(name);
      if (entry != null) {
        entry.set(ServedCertificate.getDefaultInstance());
      }
    }
  }

  /// Returns a TLS handler, or null if there is no such certificate or it does not load.
  @Nullable SslHandler newHandler(String name, ByteBufAllocator allocator) {
    var entry = byName.get(name);
    return entry == null ? null : entry.newHandler(allocator);
  }

  /// Returns a TLS handler with the [DefaultCertificate], or null if that can't be made.
  synchronized @Nullable SslHandler newDefaultHandler(ByteBufAllocator allocator) {
    if (unnamed.served.getChain().isEmpty()) {
      try {
        unnamed.set(DefaultCertificate.create());
      } catch (GeneralSecurityException | IOException e) {
        LOG.warn("the default certificate can't be made: {}", e.toString());
      }
    }
    return unnamed.newHandler(allocator);
  }

  /// The answer to the host's challenge with this token.
  @Nullable String keyAuthorization(String host, String token) {
    var entry = byName.get(host);
    var served = entry == null ? null : entry.served;
    return served != null && !token.isEmpty() && token.equals(served.getToken())
        ? served.getKeyAuthorization()
        : null;
  }

  @Override
  public void close() {
    apply(RoutingUpdate.newBuilder().setComplete(true).build());
    unnamed.set(ServedCertificate.getDefaultInstance());
  }

  private static SslContext load(ServedCertificate served) throws SSLException {
    var context =
        SslContextBuilder.forServer(stream(served.getChain()), stream(served.getKey()))
            .sslProvider(SslProvider.OPENSSL_REFCNT)
            // The key passes through a key store in memory, and PKCS#12 would derive keys for it.
            .keyStoreType("JKS")
            // Clients show no certificates. By default each context would copy the system's roots.
            .trustManager(stream(served.getChain()))
            .protocols("TLSv1.3", "TLSv1.2")
            .ciphers(CIPHERS)
            .option(OpenSslContextOption.USE_TASKS, false)
            .applicationProtocolConfig(
                new ApplicationProtocolConfig(
                    Protocol.ALPN,
                    SelectorFailureBehavior.NO_ADVERTISE,
                    SelectedListenerFailureBehavior.ACCEPT,
                    ApplicationProtocolNames.HTTP_2,
                    ApplicationProtocolNames.HTTP_1_1))
            .build();
    // Tickets, with keys that BoringSSL makes and rotates, cost no memory for a client.
    var sessions = (OpenSslSessionContext) context.sessionContext();
    sessions.setTicketKeys();
    sessions.setSessionCacheEnabled(false);
    return context;
  }

  private static InputStream stream(String pem) {
    return new ByteArrayInputStream(pem.getBytes(US_ASCII));
  }

  private static final class Entry {
    volatile ServedCertificate served;
    private @Nullable SslContext context;
    private boolean tried;

    Entry(ServedCertificate served) {
      this.served = served;
    }

    /// Each open connection holds a reference of its own to the context that it began with.
    synchronized void set(ServedCertificate next) {
      if (!next.getChain().equals(served.getChain()) || !next.getKey().equals(served.getKey())) {
        ReferenceCountUtil.release(context);
        context = null;
        tried = false;
      }
      served = next;
    }

    synchronized @Nullable SslHandler newHandler(ByteBufAllocator allocator) {
      if (!tried && !served.getChain().isEmpty()) {
        tried = true;
        try {
          context = load(served);
        } catch (SSLException | RuntimeException | LinkageError e) {
          LOG.warn("the certificate {} does not load: {}", served.getName(), e.toString());
        }
      }
      return context == null ? null : context.newHandler(allocator);
    }
  }
}
