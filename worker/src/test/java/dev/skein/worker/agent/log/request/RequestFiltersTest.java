package dev.skein.worker.agent.log.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.log.RequestFilters;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class RequestFiltersTest {
  @ParameterizedTest
  @CsvSource({
    "Shop.Example.com., shop.example.com, ''",
    "' shop.test/api/ ', shop.test, /api",
    "HTTPS://me:secret@shop.test:8443/Cart/7?token=1#top, shop.test, /Cart/7",
    "http://shop.test?next=/a, shop.test, ''",
    "*.example.com/a, *.example.com, /a",
    "bücher.test, xn--bcher-kva.test, ''"
  })
  void anAddressIsReadAsUsersPasteIt(String text, String host, String path) {
    var filter = RequestFilters.parseAddress(text);
    assertThat(List.of(filter.getHost(), filter.getPath())).containsExactly(host, path);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/api", "ftp://me:secret@shop.test", "10.0.0.1", "a b", "a.test/*"})
  void otherTextIsNoAddress(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RequestFilters.parseAddress(text))
        .withMessageNotContaining("secret");
  }

  @Test
  void anAddressThatWasReadIsReadTheSameWayAgain() {
    var random = new Random(1);
    var parts =
        List.of("https://", "a", "B.test", ".", "*.", "/", ":80", "?", "#", "@", "%2F", "é");
    var valid = 0;
    for (var round = 0; round < 5_000; round++) {
      var text = new StringBuilder();
      random.ints(1 + random.nextInt(6), 0, parts.size()).forEach(i -> text.append(parts.get(i)));
      String address;
      try {
        var filter = RequestFilters.parseAddress(text.toString());
        address = filter.getHost() + filter.getPath();
      } catch (IllegalArgumentException _) {
        continue;
      }
      var again = RequestFilters.parseAddress(address);
      assertThat(again.getHost() + again.getPath()).as(text.toString()).isEqualTo(address);
      valid++;
    }
    assertThat(valid).isGreaterThan(100);
  }

  @Test
  void statusesAreNumbersClassesAndLists() {
    assertThat(RequestFilters.parseStatuses("404, 0,404")).containsExactly(0, 404);
    assertThat(RequestFilters.parseStatuses("5XX,429")).hasSize(101).contains(429, 500, 599);
    for (var text : List.of("", "5", "x00", "5x0", "404,", "1000", "-1")) {
      assertThatIllegalArgumentException().isThrownBy(() -> RequestFilters.parseStatuses(text));
    }
  }
}
