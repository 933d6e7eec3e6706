package dev.skein.manager.access.signon;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.crypto.factories.DefaultJWSVerifierFactory;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.KeyUse;
import com.nimbusds.jose.jwk.OctetKeyPair;
import com.nimbusds.jose.jwk.source.ImmutableJWKSet;
import com.nimbusds.jose.proc.BadJWSException;
import com.nimbusds.jose.proc.JWSVerificationKeySelector;
import com.nimbusds.jose.proc.SecurityContext;
import com.nimbusds.jwt.JWT;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import java.text.ParseException;
import org.bouncycastle.math.ec.rfc8032.Ed25519;

/// Checks that the provider has signed an ID token or user info. Nimbus would need a further
/// library for EdDSA.
record ProviderSignatures(JWKSet keys) {
  /// Returns the claims of a token that one of the keys has signed.
  JWTClaimsSet verified(JWT token) throws BadJWSException, JOSEException, ParseException {
    if (!(token instanceof SignedJWT signed)) {
      throw new BadJWSException("it is not signed");
    }
    var algorithm = signed.getHeader().getAlgorithm();
    if (!JWSAlgorithm.Family.SIGNATURE.contains(algorithm)) {
      throw new BadJWSException("its algorithm %s uses no public key".formatted(algorithm));
    }
    if (!(JWSAlgorithm.Family.ED.contains(algorithm) ? hasEd25519(signed) : hasOther(signed))) {
      throw new BadJWSException("its signature matches none of the provider's keys");
    }
    return signed.getJWTClaimsSet();
  }

  private boolean hasOther(SignedJWT token) throws JOSEException {
    var header = token.getHeader();
    var selector =
        new JWSVerificationKeySelector<SecurityContext>(
            header.getAlgorithm(), new ImmutableJWKSet<>(keys));
    for (var key : selector.selectJWSKeys(header, null)) {
      if (token.verify(new DefaultJWSVerifierFactory().createJWSVerifier(header, key))) {
        return true;
      }
    }
    return false;
  }

  private boolean hasEd25519(SignedJWT token) {
    var signature = token.getSignature().decode();
    var text = token.getSigningInput();
    var critical = token.getHeader().getCriticalParams();
    return signature.length == Ed25519.SIGNATURE_SIZE
        && (critical == null || critical.isEmpty())
        && keys.getKeys().stream()
            .filter(key -> !KeyUse.ENCRYPTION.equals(key.getKeyUse()))
            .anyMatch(key ->
                key instanceof OctetKeyPair pair
                    && pair.getCurve().equals(Curve.Ed25519)
                    && pair.getDecodedX().length == Ed25519.PUBLIC_KEY_SIZE
                    && Ed25519.verify(signature, 0, pair.getDecodedX(), 0, text, 0, text.length));
  }
}
