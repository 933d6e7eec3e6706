package dev.skein.worker.transfer;

import java.math.BigInteger;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Instant;
import java.util.Date;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/// TLS between the nodes of a test, which all have the same certificate.
public final class SelfSignedTls {
  private SelfSignedTls() {}

  public static SSLContext context() throws Exception {
    var keys = KeyPairGenerator.getInstance("EC").generateKeyPair();
    var name = new X500Name("CN=node");
    var until = Date.from(Instant.parse("2200-01-01T00:00:00Z"));
    var signed =
        new JcaX509v3CertificateBuilder(
                name, BigInteger.ONE, Date.from(Instant.EPOCH), until, name, keys.getPublic())
            .build(new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate()));
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    Certificate[] chain = {new JcaX509CertificateConverter().getCertificate(signed)};
    store.setKeyEntry("node", keys.getPrivate(), new char[0], chain);
    var own = KeyManagerFactory.getInstance("PKIX");
    own.init(store, new char[0]);
    var trusted = TrustManagerFactory.getInstance("PKIX");
    trusted.init(store);
    var context = SSLContext.getInstance("TLSv1.3");
    context.init(own.getKeyManagers(), trusted.getTrustManagers(), null);
    return context;
  }
}
