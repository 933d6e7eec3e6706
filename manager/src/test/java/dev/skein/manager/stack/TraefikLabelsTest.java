package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TraefikLabelsTest extends StackWorld {
  private static final String RULE = "traefik.http.routers.web.rule";

  private void label(String service, String lines) {
    for (var line : lines.lines().toList()) {
      var parts = line.split("=", 2);
      spec(service).putLabels("traefik." + parts[0], parts[1]);
    }
  }

  private void run(String service, String image) {
    spec(service).getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage(image);
  }

  private String warning() throws Rejection {
    var warnings = deploy().getWarningsList();
    assertThat(warnings).hasSize(1);
    return warnings.getFirst();
  }

  private static List<String> routes(String warning) {
    return Pattern.compile("'([^']*)'")
        .matcher(warning.substring(warning.indexOf("x-skein")))
        .results()
        .map(found -> found.group(1))
        .toList();
  }

  @Test
  void theWarningEndsWhenTheServiceHasTheRouteThatItNames() throws Rejection {
    container("web")
        .putLabels(RULE, "Host(`shop.test`)")
        .putLabels("traefik.http.services.web.loadBalancer.server.port", "8080");
    assertThat(warning())
        .isEqualTo(
            "service web: its traefik.* labels make no route, because no service runs Traefik."
                + " Give the service this line: x-skein: {routes: ['shop.test:8080']}");
    finish();
    spec("web").addRoutes(RouteText.parse("shop.test:8080"));
    assertThat(deploy().getWarningsList()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"traefik", "traefik:v3.1", "mirror.test:5000/library/traefik:v2", "edge-traefik"})
  void labelsThatATraefikReadsGetNoWarning(String image) throws Rejection {
    run("proxy", image);
    label("web", "enable=true");
    assertThat(deployed().getWarningsList()).isEmpty();

    // Another stack's Traefik counts too.
    file.clear().setName("blog");
    container("web").putLabels("traefik.enable", "true");
    spec("web").setName("blog_web");
    assertThat(deploy().getWarningsList()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"traefik/whoami", "someone/traefik-forward-auth:2"})
  void traefiksHelpersReadNoLabels(String image) throws Rejection {
    run("web", image);
    label("web", "enable=true");
    label("db", "enable=false");
    assertThat(routes(warning())).containsExactly("<HOST>:<PORT>");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      textBlock =
          """
          (Host(`a.test`))                                         # a.test
          Host(`a.test`, `b.test`)                                 # a.test b.test
          Host("a.test") && PathPrefix(`/`)                        # a.test
          Host(`a.test`) && (Path(`/x`) || PathPrefix(`/y/`))      # a.test/x a.test/y
          Host(`a.test`) || Host(`b.test`) && PathPrefix(`/x`)     # a.test b.test/x
          Host:a.test, b.test;PathPrefix:/x                        # a.test/x b.test/x
          Host(`a.test`) && !PathPrefix(`/x`)                      # <HOST>
          Host(`a.test`) && Method(`GET`)                          # <HOST>
          HostRegexp(`.+`)                                         # <HOST>
          PathPrefix(`/x`)                                         # <HOST>
          Host(`a.test`                                            # <HOST>
          """)
  void rulesBecomeAddresses(String rule, String addresses) throws Rejection {
    spec("web").putLabels(RULE, rule);
    var warning = warning();
    assertThat(String.join(" ", routes(warning)).replace(":<PORT>", "")).isEqualTo(addresses);
    assertThat(warning.contains("yourself for: " + RULE)).isEqualTo(addresses.equals("<HOST>"));
  }

  @Test
  void middlewaresOfTheStackBecomeOptionsThatParse() throws Rejection {
    label(
        "web",
        """
        http.routers.plain.rule=Host(`a.test`) && PathPrefix(`/api`)
        http.routers.plain.middlewares=up
        http.routers.web.rule=Host(`a.test`) && PathPrefix(`/api`)
        http.routers.web.middlewares=strip, head@docker,lan,zip
        http.services.web.loadbalancer.server.port=8443
        http.services.web.loadbalancer.server.scheme=https
        http.middlewares.up.redirectscheme.scheme=https
        http.middlewares.strip.stripprefix.prefixes=/api
        http.middlewares.zip.compress=true
        http.middlewares.strip.headers.customResponseHeaders.x-robots-tag=none
        http.middlewares.head.headers.stsSeconds=600
        http.middlewares.head.headers.accessControlAllowOriginList=https://b.test
        http.middlewares.head.headers.customResponseHeaders.X-Robots-Tag=noindex, nofollow
        """);
    label("db", "enable=false\nhttp.middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8, ::1");
    var warning = warning();
    assertThat(warning).doesNotContain("yourself");
    assertThat(routes(warning))
        .map(RouteText::parse)
        .containsExactly(
            RouteText.parse(
                "a.test/api:8443,https,strip-prefix,cors=https://b.test,hsts=10m,compress,\"response-header=X-Robots-Tag:noindex,"
                    + " nofollow\",allow=10.0.0.0/8,allow=::1"));
  }

  @Test
  void theLineForUsualHeadersDeploysAndNamesTheOriginsThatItLacks() throws Rejection {
    label(
        "web",
        """
        http.routers.web.rule=Host(`a.test`)
        http.routers.web.middlewares=head,any
        http.services.web.loadbalancer.server.port=80
        http.middlewares.head.headers.stsSeconds=315360000
        http.middlewares.head.headers.accessControlMaxAge=100
        http.middlewares.head.headers.accessControlExposeHeaders=ETag
        http.middlewares.any.headers.accessControlAllowOriginListRegex=.*
        """);
    var warning = warning();
    assertThat(warning).contains("yourself for: headers of the middleware any.");
    var route = "a.test:80,response-header=Access-Control-Expose-Headers:ETag,hsts=315360000s";
    assertThat(routes(warning)).containsExactly(route);
    finish();
    spec("web").addRoutes(RouteText.parse(route));
    assertThat(deploy().getWarningsList()).isEmpty();
  }

  @Test
  void noGuardIsDroppedSilentlyAndNoPasswordIsPrinted() throws Rejection {
    label(
        "web",
        """
        http.routers.web.rule=Host(`a.test`)
        http.routers.web.middlewares=staff,key,sso,lan@file,digest
        http.services.web.loadbalancer.server.port=80
        http.middlewares.staff.basicauth.users=ann:hunter2
        http.middlewares.key.headers.customrequestheaders.Authorization=Bearer hunter2
        http.middlewares.sso.forwardauth.address=http://ann:hunter2@auth:9091/verify
        http.middlewares.digest.digestauth.users=ann:hunter2
        frontend.auth.basic.users=ann:hunter2
        """);
    var warning = warning();
    assertThat(warning)
        .doesNotContain("hunter2")
        .contains(
            "traefik.frontend.auth.basic.users, the middleware lan@file, digestauth of the"
                + " middleware digest",
            "fill in each <NAME>");
    assertThat(routes(warning))
        .containsExactly(
            "a.test:80,basic-auth=<SECRET>,request-header=Authorization:<VALUE>,"
                + "forward-auth=<HOST>/verify,<GUARD>");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PathPrefix(`/wp-login`) | 0 | a.test:80,allow=10.0.0.1 a.test/wp-login:80,allow=10.0.0.1
          PathPrefix(`/admin/`)   | 0 | a.test:80 a.test/admin:80,allow=10.0.0.1
          Path(`/admin`)          | 0 | a.test:80 a.test/admin:80,allow=10.0.0.1
          PathRegexp(`^/a.*`)     | 0 | a.test:80,allow=10.0.0.1
          PathPrefix(`/wp-login`) | 99 | a.test:80 a.test/wp-login:80,allow=10.0.0.1
          """)
  void aProposalOpensNoMoreThanTheLabels(String rule, int priority, String proposed)
      throws Rejection {
    label(
        "web",
        """
        http.routers.all.rule=Host(`a.test`)
        http.routers.all.priority=%d
        http.routers.staff.rule=Host(`a.test`) && %s
        http.routers.staff.middlewares=lan
        http.middlewares.lan.ipallowlist.sourcerange=10.0.0.1
        http.services.web.loadbalancer.server.port=80
        """
            .formatted(priority, rule));

    assertThat(routes(warning())).containsExactly(proposed.split(" "));
  }

  @Test
  void anOpenPathDoesNotOpenThePathsBelowIt() throws Rejection {
    label(
        "web",
        """
        http.routers.all.rule=Host(`a.test`)
        http.routers.all.middlewares=staff@file
        http.routers.health.rule=Host(`a.test`) && Path(`/health`)
        http.routers.open.rule=Host(`a.test`) && PathPrefix(`/public`)
        http.services.web.loadbalancer.server.port=80
        """);

    assertThat(routes(warning()))
        .containsExactly("a.test:80,<GUARD>", "a.test/health:80,<GUARD>", "a.test/public:80");
  }

  @Test
  void noRuleFailsADeployment() throws Rejection {
    var parts =
        List.of(
            "(", ")", "&&", "||", "`", "\"", ",", ";", ":", "$", "Host", "Host(`a`)", "Path(`/b`)");
    var random = new Random(48);
    for (var round = 0; round < 300; round++) {
      var rule = new StringBuilder(round < 3 ? "(".repeat(500 * (round + 1)) : "");
      random.ints(random.nextInt(12), 0, parts.size()).mapToObj(parts::get).forEach(rule::append);
      spec("web").putLabels(RULE, rule.toString());
      assertThat(dryRun().answer().getWarningsList()).as(rule.toString()).hasSize(1);
    }
  }
}
