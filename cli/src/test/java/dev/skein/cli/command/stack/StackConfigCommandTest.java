package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture;
import dev.skein.cli.command.CommandLineFixture.Result;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StackConfigCommandTest {
  private static final String FILE =
      """
      name: shop
      services:
        web: {image: web, depends_on: [db]}
        db:
          image: db
          environment: {PRICE: $$5, DEBUG: "no"}
          volumes: [./init:/init]
          secrets: [password]
        other: {image: other}
      secrets: {password: {environment: PASSWORD}}
      """;

  @TempDir Path folder;

  private Result config(String text, String... more) throws IOException {
    Files.writeString(folder.resolve(".env"), "PASSWORD=hunter2\n");
    var file = Files.writeString(folder.resolve("compose.yaml"), text);
    var words = new ArrayList<>(List.of("stack", "config", "-c", file.toString()));
    words.addAll(List.of(more));
    try (var skein = new CommandLineFixture()) {
      return skein.run(words.toArray(String[]::new));
    }
  }

  @Test
  void theOutputHasNoSecretAndCanBeReadAgain() throws IOException {
    var printed = config(FILE, "db");
    assertThat(printed.out().replace(folder.toString(), "/shop"))
        .isEqualTo(
            """
            name: shop
            services:
              db:
                environment:
                  DEBUG: "no"
                  PRICE: $$5
                image: db
                networks:
                  default: null
                secrets:
                  - source: password
                    target: /run/secrets/password
                volumes:
                  - type: bind
                    source: /shop/init
                    target: /init
                    bind: {}
                    x-relative: true
            networks:
              default:
                name: shop_default
            secrets:
              password:
                name: shop_password
                environment: PASSWORD
            """);
    assertThat(config(printed.out())).isEqualTo(printed);
    assertThat(config(FILE, "--format", "json").out()).startsWith("{").doesNotContain("hunter2");
  }

  @Test
  void namedServicesComeWithTheirDependencies() throws IOException {
    assertThat(config(FILE, "--services", "web")).isEqualTo(new Result(0, "db\nweb\n", ""));
    assertThat(config(FILE, "-q")).isEqualTo(new Result(0, "", ""));
  }

  @Test
  void errorsFailTheCommandAndTheirNumberIsBounded() throws IOException {
    var result = config("services: {a: {image: a, ports: [" + "x, ".repeat(150) + "]}}");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.out()).isEmpty();
    assertThat(result.err())
        .hasLineCount(102)
        .endsWith("and 50 more\nThe project has 150 errors.\n");
  }
}
