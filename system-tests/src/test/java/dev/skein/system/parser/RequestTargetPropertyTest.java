package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.route.ClientState;
import dev.skein.ingress.route.RequestDecision;
import dev.skein.ingress.route.Router;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/// An input is a `Host` header and a target, with a space between them.
class RequestTargetPropertyTest extends ParserProperties {
  private static final Pattern ESCAPE = Pattern.compile("%([0-9a-fA-F]{2})");

  /// What servers do to a path, in any order.
  private static final List<UnaryOperator<String>> STEPS =
      List.of(
          path -> path.replace('\\', '/'),
          path -> path.replaceAll(";[^/]*", ""),
          path -> path.replaceAll("/+", "/"),
          path -> path.toLowerCase(Locale.ROOT),
          RequestTargetPropertyTest::withoutDots,
          RequestTargetPropertyTest::decoded);

  @Override
  Arbitrary<String> wellFormed() {
    var host = all(word("a.test A.TEST a.test."), optional(":", number(0, 65_535)));
    var path = several(all("/", word("api x a%2Fb admins .git a..b caf%C3%A9 a;v=1")), "");
    return all(host, " ", optional("http://", host), path, optional("?q=/../admin"));
  }

  @Provide
  Arbitrary<String> disguised() {
    var separator = word("/ / / // \\ %2F %5c ;x/ ; %3B %252f");
    var segment = word("admin admin ADMIN %61dmin api x . .. %2e%2E");
    return all(
        "a.test /", optional(separator), segment, optional(several(all(separator, segment), "")));
  }

  @Property(tries = 3000)
  void noServerFindsAForwardedPathInAGuardedPlace(@ForAll("disguised") String input) {
    check(input);
  }

  @Override
  boolean check(String input) {
    var parts = input.split(" ", 2);
    // The proxy refuses other characters before it asks the router.
    if (parts.length < 2 || !parts[0].matches("[!-~]*") || !parts[1].matches("[!-~]+")) {
      return false;
    }
    var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, parts[1]);
    request.headers().set("Host", parts[0]);
    if (!(decide(request) instanceof RequestDecision.Forward<String>(var visit))) {
      return false;
    }
    assertThat(request.headers().get("Host")).matches("(?i)a\\.test\\.?(:[0-9]{0,5})?");
    assertThat(parts[1]).endsWith(request.uri().substring(1));
    for (var reading : readings(request.uri().split("\\?", 2)[0])) {
      assertThat(reading + "/").doesNotStartWith("/admin/").startsWith(visit.target() + "/");
    }
    return true;
  }

  private static RequestDecision<String> decide(HttpRequest request) {
    var route = Route.newBuilder().setHost("a.test").setAllowHttp(true);
    var service =
        MeshService.newBuilder()
            .addRoutes(route)
            .addRoutes(route.setPath("/api"))
            .addRoutes(route.setPath("/admin").addAllow("10.0.0.1"));
    try (var router = new Router<String>()) {
      router.apply(
          MeshUpdate.newBuilder().addServices(service).build(), (_, each) -> each.getPath());
      var client = new ClientState(InetAddress.getLoopbackAddress(), Runnable::run);
      return Bounded.parse(() -> router.decide(request, client, 0)).orElseThrow();
    }
  }

  /// The results of up to four steps. Decoding a third time is no server's habit.
  private static Set<String> readings(String path) {
    var readings = new HashSet<>(Set.of(path));
    for (int i = 0; i < 4 && !decoded(path).contains("%25"); i++) {
      List.copyOf(readings).forEach(each -> STEPS.forEach(step -> readings.add(step.apply(each))));
    }
    return readings;
  }

  private static String decoded(String path) {
    return ESCAPE
        .matcher(path)
        .replaceAll(hex ->
            Matcher.quoteReplacement(Character.toString(Integer.parseInt(hex.group(1), 16))));
  }

  private static String withoutDots(String path) {
    var kept = new ArrayDeque<String>();
    for (var segment : path.substring(1).split("/", -1)) {
      if (segment.equals("..")) {
        kept.pollLast();
      } else if (!segment.equals(".")) {
        kept.add(segment);
      }
    }
    return "/" + String.join("/", kept);
  }
}
