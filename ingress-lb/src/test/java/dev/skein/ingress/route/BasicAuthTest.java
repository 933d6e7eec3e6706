package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.RoutingUpdate;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// `htpasswd` and `openssl passwd` made the hashes.
class BasicAuthTest extends RouterFixture {
  private static final String BCRYPT =
      "$2y$04$Oa8Jg4GrziYEB8C/09EClOpVFkIgZ1aQJcijWtvskwaU6h4Ca/8Be";

  @BeforeEach
  void protect() {
    serve("web", route("a.test", "").setBasicAuthSecret("users"));
  }

  private void save(String text) {
    var file = PasswordFile.newBuilder().setName("users").setData(ByteString.copyFromUtf8(text));
    router.apply(RoutingUpdate.newBuilder().addPasswordFiles(file).build());
  }

  private static String header(String login) {
    return "Authorization: Basic " + Base64.getEncoder().encodeToString(login.getBytes(UTF_8));
  }

  private String login(String login) {
    return outcome("a.test", "/", header(login));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        BCRYPT,
        "$apr1$oAnwvEKi$WmE0gkze4MioWXLELLUUW.",
        "$5$ghR6b/1QWaNWm4nq$Z5aMwgDM.EU4TitBjNyiRjzvCUQz2T58AmGz8sAKmF4",
        "$6$rounds=2000$8uNy1SUkXs7Tidhd$NC4A0ETTagN6HF4OTKdN0lBqauCD45LUMa9aByorXRS4e9NaW2P7qDkLSFWKAMMGJ6CeGuxzlCrwcwPtqIBxB1",
        "$6$x8DOKYXd7Ge3/ma.$t/LedquG//OpDd.bq.tPSs32J7Cna/H387W5JJpCqHI9ZIKDxLzbwFksRkXOSZV7SyqKLR82ymarIY./UVbLj/"
      })
  void onlyTheRightPasswordOfAKnownUserPasses(String hash) {
    save("u:" + hash);
    assertThat(login("u:pä:ss")).isEqualTo("web");
    assertThat(List.of(login("u:pä"), login("u:"), login("v:pä:ss"), login("u")))
        .containsOnly("401");
    var request = get("a.test", "/", header("u:pä:ss"));
    assertThat(router.decide(request, client, nanos)).isInstanceOf(RequestDecision.Forward.class);
    assertThat(request.headers().contains("Authorization")).isFalse();
  }

  @Test
  void aMissingDamagedOrChangedFileRefuses() {
    assertThat(login("u:pä:ss")).isEqualTo("401");
    for (var next : List.of("u:plain", "v:" + BCRYPT)) {
      save("u:" + BCRYPT);
      assertThat(login("u:pä:ss")).isEqualTo("web");
      save(next);
      assertThat(login("u:pä:ss")).isEqualTo("401");
    }
    assertThat(
            answer(get("a.test", "/", "Authorization: Basic !")).headers().get("WWW-Authenticate"))
        .startsWith("Basic realm=\"a.test\"");
  }

  @Test
  void aClientThatGuessesMustWait() {
    save("u:" + BCRYPT);
    for (int i = 0; i < BasicAuth.CHECKS_AT_ONCE; i++) {
      assertThat(login("u:" + i)).isEqualTo("401");
    }
    var guesser = client;
    client = client("192.0.2.2");
    assertThat(login("u:pä:ss")).isEqualTo("web");
    client = guesser;
    assertThat(login("u:pä:ss")).isEqualTo("429");
    nanos += 1_000_000_000;
    assertThat(login("u:pä:ss")).isEqualTo("web");
  }
}
