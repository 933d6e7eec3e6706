package dev.skein.testcluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/// A route's host as its clients know it. They verify its certificate and its name.
public record HttpsHost(String name, SSLContext tls) {

  /// A host whose clients trust only this root certificate, in PEM.
  public static HttpsHost of(String name, String root) throws IOException {
    try {
      var pem = new ByteArrayInputStream(root.getBytes(US_ASCII));
      var roots = KeyStore.getInstance(KeyStore.getDefaultType());
      roots.load(null, null);
      roots.setCertificateEntry(
          "root", CertificateFactory.getInstance("X.509").generateCertificate(pem));
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(roots);
      var tls = SSLContext.getInstance("TLS");
      tls.init(null, trust.getTrustManagers(), null);
      return new HttpsHost(name, tls);
    } catch (GeneralSecurityException e) {
      throw new IOException("not a root certificate: " + root, e);
    }
  }

  /// Makes the handshake on a connection to any node.
  Socket secure(Socket plain) throws IOException {
    var socket =
        (SSLSocket) tls.getSocketFactory().createSocket(plain, name, plain.getPort(), true);
    var parameters = socket.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    socket.startHandshake();
    return socket;
  }
}
