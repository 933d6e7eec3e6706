package dev.skein.ingress.route;

import dev.skein.proto.v1.ServedCertificate;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.spec.ECGenParameterSpec;
import java.util.Arrays;
import java.util.Base64;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERGeneralizedTime;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.DERUTCTime;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/// The certificate for clients that name no host. It is self-signed and names no host either, so it
/// tells a scanner none of the routes.
final class DefaultCertificate {
  private static final int SERIAL_BYTES = 16;

  private DefaultCertificate() {}

  /// Makes a certificate with a new key.
  static ServedCertificate create() throws GeneralSecurityException, IOException {
    var generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    var keys = generator.generateKeyPair();
    var key = SubjectPublicKeyInfo.getInstance(keys.getPublic().getEncoded());
    var name = new X500Name("CN=Skein default certificate");
    var algorithm = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);

    var fields = new V3TBSCertificateGenerator();
    // Browsers refuse two certificates with the same issuer and serial number.
    var serial = Arrays.copyOf(key.getPublicKeyData().getBytes(), SERIAL_BYTES);
    fields.setSerialNumber(new ASN1Integer(new BigInteger(1, serial)));
    fields.setSignature(algorithm);
    fields.setIssuer(name);
    fields.setSubject(name);
    fields.setSubjectPublicKeyInfo(key);
    fields.setStartDate(new Time(new DERUTCTime("200101000000Z")));
    // It never expires (RFC 5280, 4.1.2.5).
    fields.setEndDate(new Time(new DERGeneralizedTime("99991231235959Z")));
    var signed = fields.generateTBSCertificate();

    var signer = Signature.getInstance("SHA256withECDSA");
    signer.initSign(keys.getPrivate());
    signer.update(signed.getEncoded());
    var certificate =
        new DERSequence(new ASN1Encodable[] {signed, algorithm, new DERBitString(signer.sign())});
    return ServedCertificate.newBuilder()
        .setName("default")
        .setChain(pem("CERTIFICATE", certificate.getEncoded()))
        .setKey(pem("PRIVATE KEY", keys.getPrivate().getEncoded()))
        .build();
  }

  private static String pem(String type, byte[] der) {
    return "-----BEGIN %s-----\n%s\n-----END %s-----\n"
        .formatted(type, Base64.getMimeEncoder().encodeToString(der), type);
  }
}
