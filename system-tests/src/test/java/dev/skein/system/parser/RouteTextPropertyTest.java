package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.RouteText;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;

class RouteTextPropertyTest extends ParserProperties {
  private static final List<String> OPTIONS =
      List.of(
          "strip-prefix",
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

  @Override
  Arbitrary<String> wellFormed() {
    return all(
        word("a.example.com/v1:80 host=a_b.test,path=/v1,port=80"),
        optional(",", word("tls=internal certificate=shop.pem")),
        Arbitraries.subsetOf(OPTIONS)
            .map(options -> options.stream().map(each -> "," + each).collect(joining())));
  }

  @Override
  boolean check(String input) {
    var route = Bounded.parse(() -> RouteText.parse(input), IllegalArgumentException.class);
    route.ifPresent(each -> assertThat(RouteText.parse(RouteText.format(each))).isEqualTo(each));
    return route.isPresent();
  }

  @Example
  void spellingsAreForgiven() {
    assertThat(RouteText.format(RouteText.parse(" Bücher.Example.COM./Api/:8080, Sticky")))
        .isEqualTo("xn--bcher-kva.example.com/Api:8080,sticky");
  }

  @Example
  void aVeryLongLabelIsAnInvalidHost() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse("ü".repeat(2_000) + ".test:80"))
        .withMessageContaining("labels of 1 to 63");
  }

  @Example
  void aRouteHasOneHostAndOnePort() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse("a.test,b.test:80"))
        .withMessageContaining("one route for each host");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse("a.test:443:80"))
        .withMessageContaining("a route has one port");
  }

  @Example
  void mistakesSayWhatToWrite() {
    Map.of(
            "https://a.example.com:80", "leave out https://",
            "192.0.2.1:80", "a route needs a name",
            "[::1]:80", "a route needs a name",
            "a.example.com", "the port is missing",
            "a.example.com:80/api", "the port comes last",
            "a.example.com:80,stiky", "did you mean sticky?",
            "a_b.example.com:80", "no name with an underscore",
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
