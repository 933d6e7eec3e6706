package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Where two parts of a file name the same thing, neither is lost without a word.
class OverlapsTest {
  @TempDir Path directory;

  @Test
  void twoNetworksOfOneNameMustBeTheSame() throws IOException {
    var yaml =
        """
        services: {a: {image: a, networks: [one]}, b: {image: b, networks: [two]}}
        networks: {one: {name: back, internal: true}, two: {name: back, internal: %s}}
        """;
    assertThat(Converted.of(directory, yaml.formatted(true)).errors()).isEmpty();
    assertThat(Converted.of(directory, yaml.formatted(false)).errors())
        .containsExactly(
            "compose.yaml:2: networks.two: another one is named back too, and differs: rename one");
  }

  @Test
  void aSecretMayHaveTwoTargets() throws IOException {
    var converted =
        Converted.of(
            directory,
            """
            services: {a: {image: a, secrets: [key, {source: key, target: /key}]}}
            secrets: {key: {environment: TOKEN}}
            """);
    assertThat(converted.container("a").getSecretsList())
        .extracting(each -> each.getFile().getName())
        .containsExactly("key", "/key");
  }
}
