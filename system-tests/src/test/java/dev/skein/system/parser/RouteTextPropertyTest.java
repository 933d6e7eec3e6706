package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.RouteText;
import dev.skein.proto.v1.Route;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RouteTextPropertyTest {
  private static final List<String> OPTIONS =
      List.of(
          "strip-prefix",
          "tls=internal",
          "certificate=shop.pem",
          "allow-http",
          "h2c",
          "sticky=id",
          "max-body=1.5m",
          "max-rate=20",
          "response-timeout=0",
          "idle-timeout=90s",
          "allow=10.0.0.0/8",
          "allow=::1",
          "basic-auth=staff",
          "access-log");

  @Test
  void anyTextIsRefusedOrPrintedAsTheSameRoute() {
    var random = new Random(1);
    var letters = ",=:/.* -ü\n%0a";
    var accepted = 0;
    for (var round = 0; round < 5_000; round++) {
      var text =
          new StringBuilder(random.nextBoolean() ? "a.example.com/v1:80" : "host=a.test,port=80");
      OPTIONS.stream()
          .filter(_ -> random.nextInt(4) == 0)
          .forEach(each -> text.append(',').append(each));
      for (var flips = random.nextInt(3); flips > 0; flips--) {
        text.setCharAt(
            random.nextInt(text.length()), letters.charAt(random.nextInt(letters.length())));
      }
      Route route;
      try {
        route = RouteText.parse(text.toString());
      } catch (IllegalArgumentException refused) {
        assertThat(refused).as("%s", text).isExactlyInstanceOf(IllegalArgumentException.class);
        continue;
      }
      accepted++;
      assertThat(RouteText.parse(RouteText.format(route))).as("%s", text).isEqualTo(route);
    }
    assertThat(accepted).isGreaterThan(1_000);
  }

  @Test
  void spellingsAreForgiven() {
    assertThat(RouteText.format(RouteText.parse(" Bücher.Example.COM./Api/:8080, Sticky")))
        .isEqualTo("xn--bcher-kva.example.com/Api:8080,sticky");
  }

  @Test
  void aRouteHasOneHostAndOnePort() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse("a.test,b.test:80"))
        .withMessageContaining("one route for each host");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse("a.test:443:80"))
        .withMessageContaining("a route has one port");
  }

  @Test
  void mistakesSayWhatToWrite() {
    Map.of(
            "https://a.example.com:80", "leave out https://",
            "192.0.2.1:80", "a route needs a name",
            "[::1]:80", "a route needs a name",
            "a.example.com", "the port is missing",
            "a.example.com:80/api", "the port comes last",
            "a.example.com:80,stiky", "did you mean sticky?",
            "a.example.com/../x:80", "invalid path",
            "*.example.com:80", "give certificate=SECRET or tls=internal",
            "a.example.com/x:80,tls=passthrough", "has no path")
        .forEach(
            (text, advice) ->
                assertThatIllegalArgumentException()
                    .isThrownBy(() -> RouteText.parse(text))
                    .withMessageContaining(advice));
  }
}
