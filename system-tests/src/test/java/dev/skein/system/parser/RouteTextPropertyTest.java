package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.route.RouteText;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
          "access-log",
          "request-header=Host:inner.test:8080",
          "response-header=Server:",
          "\"response-header=Link: <a>; rel=\"\"x\"\", <b>\"",
          "hsts=180d",
          "cors=https://app.test:8443",
          "maintenance=page,maintenance-allow=10.0.0.0/8",
          "forward-auth=id.test/check?a=b,auth-header=X-Who,auth-sign-in=/oauth2/start",
          "https",
          "compress");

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
  void theCommonOptionsAreOneWord() {
    for (var text :
        List.of(
            "www.a.test,redirect=a.test",
            "a.test/dav,redirect=/remote.php/dav/,redirect-status=301,hsts=0s",
            "a.test:80,hsts,cors,maintenance,https,compress",
            "a.test:80,\"response-header=Cache-Control:private, no-cache=\"\"a\"\"\"")) {
      assertThat(RouteText.format(RouteText.parse(text))).isEqualTo(text);
      assertThat(RouteText.format(RouteText.parse(text.replace(",\"", ", \"")))).isEqualTo(text);
    }
    assertThat(
            RouteText.parse("a.test:80,hsts=false,cors=0,maintenance=false,maintenance-allow=::1"))
        .isEqualTo(RouteText.parse("a.test:80"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test:80,redirect=b.test | such a route has no port
          a.test,redirect=b.test,basic-auth=staff | a redirect reaches no replica
          a.test,redirect=b.test,tls=passthrough | the nodes see no HTTP
          a.test,redirect=//b.test | invalid redirect
          a.test,redirect=ftp://b.test | invalid redirect
          a.test,redirect=b.test,redirect-status=304 | 301, 302, 307 or 308
          a.test:80,redirect-status=301 | goes with redirect
          a.test:80,request-header=hunter2 | NAME:VALUE
          a.test:80,request-header=A:b,hunter2 | in double quotes
          a.test:80,response-header=Cache-Control:private, max-age=5 | in double quotes
          a.test:80,request-header=A:hunter2é | only visible ASCII
          a.test:80,request-header=Content-Length:1 | only the proxy sets
          a.test:80,request-header=Host: | can't be removed
          a.test:80,response-header=A:b,response-header=a:c | given twice
          a.test:80,cors=app.test | as browsers send it
          a.test:80,cors=https://app.test:443 | as browsers send it
          a.test:80,cors,cors=https://app.test | no other cors
          a.test:80,hsts=31536000 | invalid duration
          a.test:80,hsts=36501d | to 100 years
          a.test:80,hsts=500ms | whole seconds
          a.test:80,maintenance=./page.html | the name of a secret
          a.test:80,maintenance-allow=::1 | goes with maintenance
          a.test:80,auth-header=X-Who | go with forward-auth
          a.test:80,forward-auth=http://auth:4180/ | without scheme and port
          """)
  void wrongOptionsAreExplainedWithoutAHeadersValue(String text, String advice) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.parse(text))
        .withMessageContaining(advice)
        .withMessageNotContaining("hunter2");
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
            "a.example.com/x:80,tls=passthrough", "has no path")
        .forEach((text, advice) ->
            assertThatIllegalArgumentException()
                .isThrownBy(() -> RouteText.parse(text))
                .withMessageContaining(advice));
  }
}
