package dev.skein.api.operation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.ApiException;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FilterValuesTest {
  private static final Instant NOW = Instant.parse("1970-01-02T01:30:00Z");

  @ParameterizedTest
  @ValueSource(
      strings = {"1.5h", "1h30m", "5400000ms", "86400", "1970-01-02", "1970-01-02T01:00:00+01:00"})
  void untilTakesAnAgeOrATime(String text) {
    assertThat(FilterValues.moment(text, NOW)).isEqualTo("1970-01-02T00:00:00Z");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "soon", "1d", "-1h", "9999999999h", "1970-13-01"})
  void untilRefusesAnythingElse(String text) {
    assertThatThrownBy(() -> FilterValues.moment(text, NOW))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining("invalid filter 'until=" + text);
  }
}
