package dev.skein.manager.access.signon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.proto.v1.OidcSettings;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Sign-ins at npm's `oidc-provider`, which here signs its ID tokens and its user info with EdDSA.
@Tag("programs")
@Timeout(300)
final class SecondProviderTest {
  private static final String BACK = "http://127.0.0.1:1/back";

  private static Process provider;
  private static String issuer;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(Programs.find("npm").isPresent(), "needs the package npm");
    assertThat(new ProcessBuilder("../dashboard/install").inheritIO().start().waitFor()).isZero();
    provider =
        new ProcessBuilder("node", "../dashboard/src/test/second-provider.mjs")
            .redirectErrorStream(true)
            .start();
    var lines = provider.inputReader().lines().filter(line -> line.startsWith("issuer "));
    issuer = lines.findFirst().orElseThrow().substring("issuer ".length());
  }

  @AfterAll
  static void stop() {
    if (provider != null) {
      provider.destroyForcibly().onExit().join();
    }
  }

  @ParameterizedTest
  @CsvSource({"realm_access.roles, ops staff", "urn:zitadel:iam:org:project:roles, admins"})
  void theSignedUserInfoNamesTheAddressAndTheGroups(String claim, String groups) throws Exception {
    var settings =
        OidcSettings.newBuilder().setIssuer(issuer).setClientId("skein").setGroupsClaim(claim);
    var found = OidcProvider.discover(settings.build(), ProviderConnection.trusting("", Map.of()));
    var attempt = found.begin(BACK);
    var code = browse(URI.create(attempt.getUrl())).replaceFirst(".*[?&]code=([^&]+).*", "$1");

    var claims = found.finish(attempt.toBuilder().setCode(code).build(), "not a secret");

    assertThat(claims.person().getEmail()).isEqualTo("ada@example.com");
    assertThat(claims.groups()).containsExactly(groups.split(" "));
  }

  /// Follows the redirects until one leads back.
  private static String browse(URI first) throws Exception {
    try (var browser = HttpClient.newBuilder().cookieHandler(new CookieManager()).build()) {
      var next = first;
      while (!next.toString().startsWith(BACK)) {
        var request = HttpRequest.newBuilder(next).version(HttpClient.Version.HTTP_1_1).build();
        var answer = browser.send(request, HttpResponse.BodyHandlers.ofString());
        assertThat(answer.headers().firstValue("Location")).as(answer.body()).isPresent();
        next = next.resolve(answer.headers().firstValue("Location").orElseThrow());
      }
      return next.toString();
    }
  }
}
