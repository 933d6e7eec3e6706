package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.ConfigSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RouteKeysTest {
  @TempDir Path directory;

  @Test
  void secretsOfRoutesGetTheirNamesAndAreDeployed() throws IOException {
    var converted =
        Converted.of(
            directory,
            """
            services:
              a:
                image: a
                x-skein:
                  routes:
                    - a.example.com:80, basic-auth=users, certificate=wild
                    - {host: b.test, port: 81, tls: off, sticky: true, basic_auth: staff}
            secrets:
              users: {environment: TOKEN}
              staff: {environment: TOKEN, name: people}
              wild: {external: true}
            """);
    assertThat(converted.errors()).isEmpty();
    assertThat(converted.warnings()).isEmpty();
    assertThat(converted.spec("a").getRoutesList())
        .map(RouteText::format)
        .containsExactly(
            "a.example.com:80,certificate=wild,basic-auth=shop_users",
            "b.test:81,tls=off,sticky,basic-auth=people");
    assertThat(converted.conversion().content().getSecretsList())
        .map(ConfigSpec::getName)
        .containsExactly("people", "shop_users");
    assertThat(converted.container("a").getSecretsList()).isEmpty();
  }

  @Test
  void headersAreAMappingAndAMaintenancePageIsASecret() throws IOException {
    var converted =
        Converted.of(
            directory,
            """
            services:
              a:
                image: a
                x-skein:
                  routes:
                    - {host: www.a.test, redirect: a.test}
                    - {host: b.test, port: 80, maintenance: true, cors: true, hsts: true}
                    - host: a.test
                      port: 80
                      maintenance: page
                      request_headers: {Certificate: none}
                      response_headers: {Cache-Control: "private, max-age=5", Server: ""}
            secrets:
              page: {environment: TOKEN}
            """);
    assertThat(converted.errors()).isEmpty();
    assertThat(converted.spec("a").getRoutesList())
        .map(RouteText::format)
        .containsExactly(
            "www.a.test,redirect=a.test",
            "b.test:80,hsts,cors,maintenance",
            "a.test:80,request-header=Certificate:none,\"response-header=Cache-Control:private,"
                + " max-age=5\",response-header=Server:,maintenance=shop_page");
  }

  @Test
  void aLaterFileReplacesARoute() throws IOException {
    Files.writeString(
        directory.resolve("compose.override.yaml"),
        "services: {a: {x-skein: {routes: ['a.test:80,sticky']}}}");
    var yaml = "services: {a: {image: a, x-skein: {routes: ['a.test:80', 'b.test:80']}}}";
    assertThat(Converted.of(directory, yaml).spec("a").getRoutesList())
        .map(RouteText::format)
        .containsExactly("a.test:80,sticky", "b.test:80");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test | the port is missing
          ok.test:81 | given twice
          {host: a.test, port: 80, stiky: true} | did you mean sticky
          {host: a.test, port: 80, allow_http: ""} | allow_http needs a value
          {host: a.test, port: 80, allow: []} | allow needs a value
          {host: a.test, port: 80, certificate: ./a.pem} | the name of a secret
          """)
  void anErrorHasItsLine(String route, String error) throws IOException {
    var yaml = "services:\n a:\n  image: a\n  x-skein:\n   routes:\n   - ok.test:80\n   - " + route;
    assertThat(Converted.of(directory, yaml).errors())
        .singleElement()
        .asString()
        .contains("compose.yaml:7: ", error);
  }

  @Test
  void aRoutesSecretMustBeDeclared() throws IOException {
    Files.writeString(
        directory.resolve("compose.yaml"),
        "services:\n a:\n  image: a\n  x-skein:\n   routes: ['a.test:80,basic-auth=users']");
    var problems = new Diagnostics();
    var _ = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
    assertThat(problems.errors())
        .singleElement()
        .asString()
        .contains("compose.yaml:5: ", "\"users\" is not declared");
  }
}
