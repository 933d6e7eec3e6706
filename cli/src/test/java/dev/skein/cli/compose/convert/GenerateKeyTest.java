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

  private Converted convert(String definition) throws IOException {
    return Converted.of(
        directory,
        "services: {a: {image: a, secrets: [key]}}\nsecrets: {key: {%s}}".formatted(definition));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "file: ./missing, ", "environment: UNSET, ", "environment: TOKEN, "})
  void theClientReadsAndSendsNoValue(String source) throws IOException {
    var converted = convert(source + "x-skein: {generate: true}");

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
          x-skein: {generate: false} | has no value
          x-skein: {generated: true} | unknown key: use generate
          x-skein: {generate: maybe} | x-skein.generate
          x-skein: generate | must be a mapping
          external: true, x-skein: {generate: true} | remove external or generate
          """)
  void aMistakeIsOneError(String definition, String error) throws IOException {
    assertThat(convert(definition).errors()).singleElement().asString().contains(error);
  }
}
