package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.access.ApiToken;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class ApiTokenPropertyTest extends ParserProperties {
  private static final String CREDENTIAL = "skein_" + "k".repeat(25) + "_" + "5e".repeat(32);

  @Override
  Arbitrary<String> wellFormed() {
    return Arbitraries.of("10.0.0.5:7443", "[fd00::1]:7443", "skein.example.com:443", "m:1")
        .list()
        .ofMaxSize(8)
        .map(addresses -> new ApiToken(CREDENTIAL, "0f".repeat(32), addresses).text());
  }

  @Override
  boolean check(String input) {
    var token = Bounded.parse(() -> ApiToken.parse(input), IllegalArgumentException.class);
    token.ifPresent(read -> assertThat(input).contains(read.text()));
    return token.isPresent();
  }

  @Property(tries = 20)
  void whiteSpaceAndQuotesAreIgnored(@ForAll("wellFormed") String text) {
    for (var form : new String[] {"%s\r\n", "\"%s\"", " '%s\n' ", "\uFEFF%s"}) {
      assertThat(ApiToken.parse(form.formatted(text)).text()).isEqualTo(text);
    }
  }

  @Property(tries = 20)
  void aTokenThatIsCutShortIsRefusedWithoutBeingShown(@ForAll("wellFormed") String text) {
    for (var length = "skein_".length(); length < text.length(); length++) {
      var cut = text.substring(0, length);
      if (!cut.equals(CREDENTIAL)) {
        assertThatThrownBy(() -> ApiToken.parse(cut))
            .hasMessage("the token is cut short or damaged: copy all of it again");
      }
    }
  }
}
