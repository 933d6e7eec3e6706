package dev.skein.api;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RootCa;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/// A certificate authority for one test.
final class TestAuthority {
  private final SecureRandom random = new SecureRandom();
  private final RootCa root = RootAuthority.create(Instant.now(), random);

  /// A certificate of the authority with its key, both PEM.
  record Identity(String certificate, String key) {
    /// Writes `NAME.pem` and `NAME.key`.
    void write(Path directory, String name) throws IOException {
      Files.writeString(directory.resolve(name + ".pem"), certificate);
      Files.writeString(directory.resolve(name + ".key"), key);
    }
  }

  Identity issue(String hostname) {
    var keys = CertificateRequest.newKeyPair();
    var subject = new NodeSubject(hostname, NodeRole.NODE_ROLE_WORKER, "cluster");
    return new Identity(
        RootAuthority.of(root, random)
            .issue(CertificateRequest.create(keys), subject, Instant.now(), Duration.ofHours(1)),
        Pem.encode(Pem.PRIVATE_KEY, keys.getPrivate().getEncoded()));
  }

  String pem() {
    return root.getCertificate();
  }

  /// For a client that trusts this authority and shows `identity`, or nothing.
  SSLContext clientContext(@Nullable Identity identity) throws IOException {
    var client = SslContextBuilder.forClient().trustManager(Pem.certificates(pem()));
    if (identity != null) {
      client.keyManager(Pem.privateKey(identity.key()), Pem.certificates(identity.certificate()));
    }
    return ((JdkSslContext) client.sslProvider(SslProvider.JDK).build()).context();
  }
}
