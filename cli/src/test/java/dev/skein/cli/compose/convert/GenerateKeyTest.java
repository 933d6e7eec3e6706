package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GenerateKeyTest {
  @TempDir Path directory;

  private Converted convert(String section, String definition) throws IOException {
    return Converted.of(
        directory,
        "services: {a: {image: a, %1$s: [key]}}\n%1$s: {key: {%2$s}}".formatted(section, definition));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "file: ./missing, ", "environment: UNSET, ", "environment: TOKEN, "})
  void theClientReadsAndSendsNoValue(String source) throws IOException {
    var converted = convert("secrets", source + "x-skein: {generate: true}");

    assertThat(converted.errors()).isEmpty();
    var secret = converted.conversion().content().getSecrets(0);
    assertThat(secret.getName()).isEqualTo("shop_key");
    assertThat(secret.getGenerate()).isTrue();
    assertThat(secret.getData()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          secrets | x-skein: {generate: false} | has no value
          secrets | x-skein: {generated: true} | unknown key: use generate
          secrets | x-skein: {generate: maybe} | x-skein.generate
          secrets | x-skein: generate | must be a mapping
          secrets | external: true, x-skein: {generate: true} | remove external or generate
          configs | x-skein: {generate: true} | only secrets can be generated
          """)
  void aMistakeIsOneError(String section, String definition, String error) throws IOException {
    assertThat(convert(section, definition).errors()).singleElement().asString().contains(error);
  }
}
