package dev.skein.manager.access.signon;

import com.nimbusds.common.contenttype.ContentType;
import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.proc.BadJOSEException;
import com.nimbusds.jwt.JWT;
import com.nimbusds.jwt.JWTParser;
import com.nimbusds.oauth2.sdk.AuthorizationCode;
import com.nimbusds.oauth2.sdk.AuthorizationCodeGrant;
import com.nimbusds.oauth2.sdk.GeneralException;
import com.nimbusds.oauth2.sdk.ResponseType;
import com.nimbusds.oauth2.sdk.Scope;
import com.nimbusds.oauth2.sdk.TokenRequest;
import com.nimbusds.oauth2.sdk.auth.ClientSecretBasic;
import com.nimbusds.oauth2.sdk.auth.Secret;
import com.nimbusds.oauth2.sdk.http.HTTPRequest;
import com.nimbusds.oauth2.sdk.http.HTTPResponse;
import com.nimbusds.oauth2.sdk.id.ClientID;
import com.nimbusds.oauth2.sdk.id.Issuer;
import com.nimbusds.oauth2.sdk.id.State;
import com.nimbusds.oauth2.sdk.pkce.CodeChallengeMethod;
import com.nimbusds.oauth2.sdk.pkce.CodeVerifier;
import com.nimbusds.openid.connect.sdk.AuthenticationRequest;
import com.nimbusds.openid.connect.sdk.Nonce;
import com.nimbusds.openid.connect.sdk.OIDCTokenResponse;
import com.nimbusds.openid.connect.sdk.OIDCTokenResponseParser;
import com.nimbusds.openid.connect.sdk.UserInfoRequest;
import com.nimbusds.openid.connect.sdk.op.OIDCProviderConfigurationRequest;
import com.nimbusds.openid.connect.sdk.op.OIDCProviderMetadata;
import com.nimbusds.openid.connect.sdk.validators.IDTokenClaimsVerifier;
import com.nimbusds.openid.connect.sdk.validators.IDTokenValidator;
import dev.skein.common.crypto.Sha256;
import dev.skein.manager.access.admission.SignOnRules;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.SignOnAttempt;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.text.ParseException;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// An OpenID Connect provider as its discovery document describes it. Blocks. Thread-safe.
record OidcProvider(OidcSettings settings, OIDCProviderMetadata metadata, ProviderConnection http) {
  static OidcProvider discover(OidcSettings settings, ProviderConnection http)
      throws IOException, GeneralException, InterruptedException {
    var issuer = new Issuer(settings.getIssuer());
    var document = fetch(http, new OIDCProviderConfigurationRequest(issuer).toHTTPRequest());
    var metadata = OIDCProviderMetadata.parse(document.getBody());
    if (!metadata.getIssuer().equals(issuer)) {
      throw new IOException(
          "it calls itself %s: give exactly that".formatted(metadata.getIssuer()));
    }
    var keys = metadata.getJWKSetURI();
    for (var endpoint :
        Arrays.asList(
            keys,
            metadata.getAuthorizationEndpointURI(),
            metadata.getTokenEndpointURI(),
            Objects.requireNonNullElse(metadata.getUserInfoEndpointURI(), keys))) {
      if (endpoint == null || !SignOnRules.isSecure(endpoint, URI.create(issuer.getValue()))) {
        throw new IOException("an endpoint is missing or lacks HTTPS: " + endpoint);
      }
    }
    return new OidcProvider(settings, metadata, http);
  }

  /// Begins an attempt with a new state and verifier.
  SignOnAttempt begin(String redirect) {
    var verifier = new CodeVerifier();
    var request =
        new AuthenticationRequest.Builder(
                ResponseType.CODE, scope(), client(), URI.create(redirect))
            .endpointURI(metadata.getAuthorizationEndpointURI())
            .state(new State())
            .nonce(nonce(verifier))
            .codeChallenge(verifier, CodeChallengeMethod.S256)
            .build();
    return SignOnAttempt.newBuilder()
        .setRedirect(redirect)
        .setUrl(request.toURI().toString())
        .setState(request.getState().getValue())
        .setVerifier(verifier.getValue())
        .build();
  }

  /// Some providers refuse a scope that they don't know.
  private Scope scope() {
    var scope = Scope.parse("openid " + settings.getScope());
    if (settings.getScope().isEmpty()) {
      var offered = Objects.requireNonNullElse(metadata.getScopes(), new Scope("email", "profile"));
      Stream.of("email", "profile", "groups").filter(offered::contains).forEach(scope::add);
    }
    return scope;
  }

  /// Only the verifier's holder can use an ID token, also if the provider ignores PKCE.
  private static Nonce nonce(CodeVerifier verifier) {
    return new Nonce(Sha256.hex(("nonce " + verifier.getValue()).getBytes(StandardCharsets.UTF_8)));
  }

  /// Trades an attempt's code for the person's claims.
  ///
  /// @param secret the client's; empty for a public client
  Claims finish(SignOnAttempt attempt, String secret)
      throws IOException, GeneralException, InterruptedException {
    var verifier = new CodeVerifier(attempt.getVerifier());
    var grant =
        new AuthorizationCodeGrant(
            new AuthorizationCode(attempt.getCode()), URI.create(attempt.getRedirect()), verifier);
    var endpoint = metadata.getTokenEndpointURI();
    var request =
        secret.isEmpty()
            ? new TokenRequest.Builder(endpoint, client(), grant)
            : new TokenRequest.Builder(
                endpoint, new ClientSecretBasic(client(), new Secret(secret)), grant);
    var answer = OIDCTokenResponseParser.parse(http.send(request.build().toHTTPRequest()));
    if (!(answer instanceof OIDCTokenResponse granted)) {
      // The error's description may quote the request.
      var error = answer.toErrorResponse().getErrorObject();
      throw new IOException(
          "it refuses the code (%s): try again, or check the client's id and secret"
              .formatted(Objects.toString(error.getCode(), "HTTP " + error.getHTTPStatusCode())));
    }
    var tokens = granted.getOIDCTokens();
    // The keys are read anew each time, so that their rotation needs no care.
    var keys = fetch(http, new HTTPRequest(HTTPRequest.Method.GET, metadata.getJWKSetURI()));
    var claims = new Claims(settings, validated(keys, tokens.getIDToken(), nonce(verifier)));
    var userInfo = metadata.getUserInfoEndpointURI();
    if (claims.isComplete() || userInfo == null) {
      return claims;
    }
    var more = fetch(http, new UserInfoRequest(userInfo, tokens.getAccessToken()).toHTTPRequest());
    var isSigned = ContentType.APPLICATION_JWT.matches(more.getEntityContentType());
    return claims.with(isSigned ? signedUserInfo(keys, more) : more.getBodyAsJSONObject());
  }

  private Map<String, Object> validated(HTTPResponse keys, JWT token, Nonce nonce)
      throws IOException {
    try {
      var claims = new ProviderSignatures(JWKSet.parse(keys.getBody())).verified(token);
      new IDTokenClaimsVerifier(
              metadata.getIssuer(), client(), nonce, IDTokenValidator.DEFAULT_MAX_CLOCK_SKEW)
          .verify(claims, null);
      return claims.toJSONObject();
    } catch (ParseException | BadJOSEException | JOSEException e) {
      throw new IOException("its ID token is not valid: " + e.getMessage(), e);
    }
  }

  /// An issuer and an audience must be right if it names them (OpenID Connect Core, 5.3.2).
  private Map<String, Object> signedUserInfo(HTTPResponse keys, HTTPResponse answer)
      throws IOException {
    try {
      var token = JWTParser.parse(answer.getBody().strip());
      var claims = new ProviderSignatures(JWKSet.parse(keys.getBody())).verified(token);
      if ((claims.getIssuer() != null && !claims.getIssuer().equals(settings.getIssuer()))
          || !(claims.getAudience().isEmpty()
              || claims.getAudience().contains(settings.getClientId()))) {
        throw new BadJOSEException("it has another issuer or audience");
      }
      return claims.toJSONObject();
    } catch (ParseException | BadJOSEException | JOSEException e) {
      throw new IOException("its user info is not valid: " + e.getMessage(), e);
    }
  }

  private ClientID client() {
    return new ClientID(settings.getClientId());
  }

  private static HTTPResponse fetch(ProviderConnection http, HTTPRequest request)
      throws IOException, InterruptedException {
    var answer = http.send(request);
    if (answer.getStatusCode() != HTTPResponse.SC_OK) {
      throw new IOException(request.getURI() + " answers with HTTP " + answer.getStatusCode());
    }
    return answer;
  }
}
