package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.route.RouteCheck;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class RouteCommandsTest {
  private static final String ROUTES =
      """
      {"Routes": [
        {"Host": "b.test", "Path": "/api", "URL": "https://b.test/api", "ServiceName": "api",
         "HealthyReplicas": 2, "WantedReplicas": 3, "Certificate": "internal, until 2027-03-26"},
        {"Host": "a.test", "ServiceName": "web", "Certificate": "off", "Problem": "x\\u001b[2J"}]}
      """;

  @Test
  void routesAreListedByHost() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("GET /skein/v1/routes", ROUTES);

      assertThat(skein.run("route", "ls").out().replaceAll("  +", "|").lines())
          .containsExactly(
              "ROUTE|SERVICE|REPLICAS|CERTIFICATE",
              "a.test|web|0/0|off",
              "b.test/api|api|2/3|internal, until 2027-03-26");
      assertThat(skein.run("route", "ls", "-q").out()).isEqualTo("a.test\nb.test/api\n");
      assertThat(skein.run("route", "ls", "--format", "{{.URL}}{{.Problem}}").out().lines())
          .containsExactly("x\\u001b[2J", "https://b.test/api");
    }
  }

  @Test
  void guardsGetAColumn() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on(
          "GET /skein/v1/routes",
          ROUTES.replace("\"off\",", "\"off\", \"Guards\": [\"password\"],"));

      assertThat(skein.run("route", "ls").out().replaceAll("  +", "|").lines())
          .startsWith("ROUTE|SERVICE|REPLICAS|CERTIFICATE|GUARD", "a.test|web|0/0|off|password");
    }
  }

  @Test
  void aWildcardWithoutAZoneIsAWrongCommandLineOnlyInAnOption() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.refuse("POST /services/create", 400, "route *.example.com: " + RouteCheck.NO_WILDCARD);
      var create = "service create --process %s*.example.com:80 sleep";

      var flag = skein.run(CommandLineFixture.words(create.formatted("--route ")));
      assertThat(flag.err()).contains(RouteCheck.NO_WILDCARD);
      assertThat(flag.code()).isEqualTo(2);
      var label = skein.run(CommandLineFixture.words(create.formatted("--label skein.route=")));
      assertThat(label.err()).contains(RouteCheck.NO_WILDCARD);
      assertThat(label.code()).isEqualTo(1);
    }
  }

  @Test
  void maintenanceOfAStacksRouteNeedsNoWarning() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("GET /skein/v1/routes", ROUTES.replace("\"ServiceName\"", "\"ServiceID\""));
      skein.on(
          "GET /services/web",
          """
          {"ID": "web", "Version": {"Index": 1}, "Spec": {"Routes": [{"Host": "a.test"}],
           "Labels": {"com.docker.stack.namespace": "shop"}}}
          """);
      skein.on("POST /services/web/update", "{}");

      assertThat(skein.run("route", "maintenance", "a.test").err()).isEmpty();
      assertThat(skein.run("route", "maintenance", "--off", "a.test").err()).isEmpty();
    }
  }
}
