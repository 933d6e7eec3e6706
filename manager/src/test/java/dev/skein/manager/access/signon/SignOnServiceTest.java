package dev.skein.manager.access.signon;

import static dev.skein.proto.v1.UserRole.USER_ROLE_ADMIN;
import static dev.skein.proto.v1.UserRole.USER_ROLE_VIEWER;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.Gson;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import com.nimbusds.jwt.SignedJWT;
import com.nimbusds.openid.connect.sdk.AuthenticationRequest;
import com.sun.net.httpserver.HttpServer;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.SignOnAttempt;
import dev.skein.proto.v1.SignOnGrpc;
import dev.skein.proto.v1.SignOnResult;
import dev.skein.proto.v1.SsoMapping;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Sign-ins at a provider that says what a real one would not. The browser's story has a real one.
final class SignOnServiceTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");
  private static final String DISCOVERY = "/.well-known/openid-configuration";

  /// Nimbus reads the system's clock.
  private static final long YEAR_2100 = 4_102_444_800L;

  private interface Signer {
    String sign(JWTClaimsSet claims) throws Exception;
  }

  private final SecureRandom random = new SecureRandom();
  private final InMemoryStore store = new InMemoryStore();
  private final Admission admission = new Admission(List::of, random);
  private final Map<String, String> answers = new ConcurrentHashMap<>();
  private HttpServer provider;
  private Server leader;
  private ManagedChannel channel;
  private SignOnGrpc.SignOnBlockingV2Stub signOn;
  private OidcSettings settings;
  private ECKey key;

  @BeforeEach
  void start() throws Exception {
    provider = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    provider.createContext(
        "/",
        exchange -> {
          try (exchange) {
            var body = answers.get(exchange.getRequestURI().getPath());
            exchange.getResponseHeaders().set("Content-Type", "application/json");
            exchange.sendResponseHeaders(body == null ? 404 : 200, 0);
            exchange.getResponseBody().write((body == null ? "{}" : body).getBytes(UTF_8));
          }
        });
    provider.start();
    var issuer = "http://127.0.0.1:" + provider.getAddress().getPort();
    answers.put(
        DISCOVERY,
        """
        {"issuer": "@", "authorization_endpoint": "@/auth", "token_endpoint": "@/token",
         "userinfo_endpoint": "@/me", "jwks_uri": "@/keys", "subject_types_supported": ["public"],
         "scopes_supported": ["openid", "email", "phone"]}
        """
            .replace("@", issuer));
    answers.put("/me", "{\"sub\": \"7\"}");
    rotateKey();
    settings = OidcSettings.newBuilder().setIssuer(issuer).setClientId("skein").build();
    var cluster = Specs.cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    cluster.getSpecBuilder().setOidc(settings);
    store.commit(ChangeSets.of(NOW, ChangeSets.create(cluster.build())));
    addUser("staff", USER_ROLE_VIEWER, SsoMapping.newBuilder().addEmails("@Example.com"));
    addUser("root", USER_ROLE_ADMIN, SsoMapping.newBuilder().addGroups("ops"));
    addUser("intern", USER_ROLE_VIEWER, SsoMapping.newBuilder().addEmails("kim@example.com"));

    var mutations = new MutationExecutor(store, admission, () -> NOW, Runnable::run);
    var tokens = new TokenService(store, mutations, random, () -> NOW);
    var name = InProcessServerBuilder.generateName();
    leader =
        InProcessServerBuilder.forName(name)
            .addService(new SignOnService(store, tokens, Map.of(), () -> NOW))
            .intercept(CallerInterceptor.forLocalCalls("m1"))
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(name).build();
    signOn = SignOnGrpc.newBlockingV2Stub(channel);
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    leader.shutdownNow();
    provider.stop(0);
  }

  @Test
  void anAttemptUsesPkceAndAsksOnlyForScopesThatTheProviderOffers() throws Exception {
    var attempt = begin();
    assertThat(attempt.getUrl())
        .contains(
            "code_challenge_method=S256", "state=" + attempt.getState(), "scope=openid+email&")
        .doesNotContain(attempt.getVerifier());
  }

  @Test
  void aWholeAddressWinsAndThenTheHighestRole() throws Exception {
    assertThat(userOf(verified("Al@example.com"))).isEqualTo("staff");
    assertThat(userOf(verified("al@example.com", "ops"))).isEqualTo("root");
    assertThat(userOf(verified("kim@example.com", "ops"))).isEqualTo("intern");
    assertThat(userOf(Map.of("groups", "ops"))).isEqualTo("root");
  }

  @Test
  void everybodyElseIsRefused() throws Exception {
    for (var claims :
        List.<Map<String, Object>>of(
            Map.of("email", "al@example.com"),
            Map.of("email", "al@example.com", "email_verified", false),
            verified("al@sub.example.com", "Ops"),
            verified("al@example.com@other.test"),
            verified("@example.com"),
            verified("\u212Aim@example.com"))) {
      assertThat(signIn(claims).getRefusal()).as("%s", claims).contains("you have no user");
    }
    assertThat(store.state().objects(Kinds.TOKEN).size()).isZero();
    assertThat(signIn(Map.of("preferred_username", "a user=root\n")).getPrincipal().getPerson())
        .isEqualTo("a_user_root_/7");
  }

  @Test
  void theUserInfoAddsClaimsOnlyOfTheSamePersonAndAddress() throws Exception {
    answers.put("/me", "{\"sub\": \"7\", \"groups\": [\"ops\"]}");
    assertThat(userOf(Map.of())).isEqualTo("root");
    answers.put("/me", "{\"sub\": \"7\", \"email\": \"al@example.com\"}");
    assertThat(signIn(Map.of("email", "al@other.test", "email_verified", true)).hasSession())
        .isFalse();
    answers.put("/me", "{\"sub\": \"7\", \"email_verified\": true}");
    assertThat(signIn(Map.of("email", "al@example.com")).hasSession()).isFalse();
    answers.put("/me", "{\"sub\": \"8\", \"groups\": [\"ops\"]}");
    assertThatThrownBy(() -> signIn(Map.of())).hasMessageContaining("another person");
  }

  @Test
  void onlyASignedCurrentTokenOfThisAttemptAndClientCounts() throws Exception {
    for (var wrong :
        List.<Map<String, Object>>of(
            Map.of("iss", "https://other.test"),
            Map.of("aud", "other"),
            Map.of("nonce", "other"),
            Map.of("exp", 2))) {
      assertThatThrownBy(() -> signIn(wrong)).hasMessageContaining("ID token is not valid");
    }
    var foreign = new ECKeyGenerator(Curve.P_256).generate();
    for (var signer :
        List.<Signer>of(
            claims -> new PlainJWT(claims).serialize(),
            claims -> signed(claims, foreign),
            claims -> {
              var token = new SignedJWT(new JWSHeader(JWSAlgorithm.HS256), claims);
              token.sign(new MACSigner(key.toECPublicKey().getEncoded()));
              return token.serialize();
            })) {
      assertThatThrownBy(() -> signIn(verified("al@example.com"), signer))
          .hasMessageContaining("ID token is not valid");
    }
    rotateKey();
    assertThat(userOf(verified("al@example.com"))).isEqualTo("staff");
  }

  @Test
  void aSessionEndsWithItsMappingOrItsProvider() throws Exception {
    var byGroup = signIn(verified("al@example.com", "ops")).getSession().getId();
    var byDomain = signIn(verified("al@example.com")).getSession().getId();
    var root = UserSpec.newBuilder().setRole(USER_ROLE_ADMIN);
    // A program from before single sign-on sends no mapping.
    update("root", root);
    assertThat(requireNonNull(Tokens.principal(store.state(), byGroup, NOW)).getPerson())
        .isEqualTo("al@example.com");
    update("root", root.setSso(SsoMapping.getDefaultInstance()));
    assertThat(Tokens.principal(store.state(), byGroup, NOW)).isNull();
    assertThat(Tokens.principal(store.state(), byDomain, NOW)).isNotNull();

    var cluster = ObjectLookup.cluster(store.state()).toBuilder();
    cluster.getSpecBuilder().clearOidc();
    store.commit(ChangeSets.of(NOW, ChangeSets.update(cluster.build())));
    assertThat(Tokens.principal(store.state(), byDomain, NOW)).isNull();
    assertThatThrownBy(this::begin).hasMessageContaining("no single sign-on");
  }

  @Test
  void wrongSettingsAreRefusedWithTheirCause() throws Exception {
    var _ = signOn.check(settings);
    requireRefused(settings.toBuilder().setIssuer("http://login.test"), "use https://");
    requireRefused(settings.toBuilder().clearClientId(), "--oidc-client-id");
    requireRefused(settings.toBuilder().setIssuer(settings.getIssuer() + "/"), "calls itself");
    requireRefused(settings.toBuilder().setIssuer(settings.getIssuer() + "/x"), "HTTP 404");
    assertThatThrownBy(() -> signOn.check(settings.toBuilder().setClientSecret("hunter2").build()))
        .hasMessageContaining("names no secret")
        .hasMessageNotContaining("hunter2");
    answers.compute(
        DISCOVERY, (_, text) -> text.replace(settings.getIssuer() + "/auth", "javascript:x"));
    requireRefused(settings.toBuilder(), "lacks HTTPS");
    answers.put(DISCOVERY, " ".repeat(300_000));
    requireRefused(settings.toBuilder(), "is unusable");
    assertThatThrownBy(() ->
            addUser("x", USER_ROLE_VIEWER, SsoMapping.newBuilder().addEmails("*@example.com")))
        .hasMessageContaining("@example.com for a whole domain");
  }

  private void requireRefused(OidcSettings.Builder wrong, String cause) {
    assertThatThrownBy(() -> signOn.check(wrong.build())).hasMessageContaining(cause);
  }

  private void rotateKey() throws Exception {
    key = new ECKeyGenerator(Curve.P_256).generate();
    answers.put("/keys", new JWKSet(key).toString());
  }

  private static Map<String, Object> verified(String email, String... groups) {
    return Map.of("email", email, "email_verified", true, "groups", List.of(groups));
  }

  private SignOnAttempt begin() throws Exception {
    return signOn.begin(SignOnAttempt.newBuilder().setRedirect("https://skein.test/").build());
  }

  private String userOf(Map<String, Object> claims) throws Exception {
    var id = signIn(claims).getSession().getId();
    return requireNonNull(Tokens.principal(store.state(), id, NOW)).getUser();
  }

  private SignOnResult signIn(Map<String, Object> claims) throws Exception {
    return signIn(claims, all -> signed(all, key));
  }

  private SignOnResult signIn(Map<String, Object> claims, Signer signer) throws Exception {
    var attempt = begin();
    var nonce = AuthenticationRequest.parse(URI.create(attempt.getUrl())).getNonce().getValue();
    var all = new HashMap<String, Object>();
    all.putAll(Map.of("iss", settings.getIssuer(), "aud", "skein", "sub", "7", "nonce", nonce));
    all.putAll(Map.of("iat", 1, "exp", YEAR_2100));
    all.putAll(claims);
    var token = signer.sign(JWTClaimsSet.parse(all));
    var granted = Map.of("access_token", "a", "token_type", "Bearer", "id_token", token);
    answers.put("/token", new Gson().toJson(granted));
    return signOn.finish(attempt.toBuilder().setCode("code").build());
  }

  private static String signed(JWTClaimsSet claims, ECKey key) throws Exception {
    var token = new SignedJWT(new JWSHeader(JWSAlgorithm.ES256), claims);
    token.sign(new ECDSASigner(key));
    return token.serialize();
  }

  private void addUser(String name, UserRole role, SsoMapping.Builder mapping) throws Exception {
    var request = CreateObjectRequest.newBuilder();
    request
        .getObjectBuilder()
        .getUserBuilder()
        .getSpecBuilder()
        .setName(name)
        .setRole(role)
        .setSso(mapping);
    commit(new Mutation.CreateObject(request.build(), name + "-id"));
  }

  private void update(String name, UserSpec.Builder spec) throws Exception {
    var request = UpdateObjectRequest.newBuilder().setRef(name);
    request.getObjectBuilder().getUserBuilder().setSpec(spec);
    commit(new Mutation.UpdateObject(request.build(), "unused", NOW));
  }

  private void commit(Mutation mutation) throws Exception {
    store.commit(ChangeSets.of(NOW, admission.admit(store.state(), mutation).changes()));
  }
}
