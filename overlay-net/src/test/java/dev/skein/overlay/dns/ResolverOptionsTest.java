package dev.skein.overlay.dns;

import static dev.skein.overlay.dns.ResolverOptions.complete;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ResolverOptionsTest {
  private static final List<String> IN_OVERLAY = List.of("10.0.1.2");

  @Test
  void chosenOptionsReplaceOurs() {
    assertThat(complete(List.of("options timeout:1 rotate"), IN_OVERLAY))
        .containsExactly("options timeout:1 rotate ndots:0 attempts:5");
  }

  @Test
  void severalLinesBecomeOneInWhichTheLastValueCounts() {
    var file =
        List.of("options ndots:5 edns0", "# options attempts:1", "", "options\tndots:2 # short");
    assertThat(complete(file, IN_OVERLAY))
        .containsExactly(
            "# options attempts:1", "", "options ndots:2 edns0 timeout:15 timeout:3 attempts:5");
  }

  @Test
  void aTaskWithoutServicesToFindKeepsTheSearchDomainsFirst() {
    assertThat(complete(List.of("search test"), List.of("169.254.64.2")))
        .containsExactly("search test", "options timeout:15 timeout:3 attempts:5");
  }
}
