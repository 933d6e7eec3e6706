package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.common.crypto.Htpasswd;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;

class HtpasswdPropertyTest extends ParserProperties {
  private static final String APR1 = "$apr1$salt$" + "a".repeat(22);

  @Override
  Arbitrary<String> wellFormed() {
    var hash =
        any(
            APR1,
            all(word("$2y$05$ $2a$14$ $2b$10$"), "b".repeat(53)),
            all("$5$", optional("rounds=", number(1000, 1_000_000), "$"), "s$", "c".repeat(43)),
            "$6$salt$" + "d".repeat(86));
    var end = several(any("\n", "\r\n", " \t\n", "\n# a comment\n"), "");
    return all(
        optional("\uFEFF"), "ann:", hash, optional(":Ann"), optional(end, "jörg:", hash, end));
  }

  @Override
  boolean check(String input) {
    var users =
        Bounded.parse(() -> Htpasswd.parse(input.getBytes(UTF_8)), IllegalArgumentException.class);
    users.ifPresent(
        each -> assertThat(each.values()).isNotEmpty().allMatch(hash -> hash.matches("\\$[!-~]+")));
    return users.isPresent();
  }

  @Example
  void utf16IsRead() {
    assertThat(Htpasswd.parse(("jörg:" + APR1 + "\r\n").getBytes(UTF_16)))
        .isEqualTo(Map.of("jörg", APR1));
  }

  @Example
  void anErrorNamesTheLineAndQuotesNothing() {
    for (var line :
        List.of("hunter2", "u:hunter2", "ann:" + APR1, "hunter2:$2y$15$" + "b".repeat(53))) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> Htpasswd.parse(("ann:" + APR1 + "\n" + line).getBytes(UTF_8)))
          .withMessageStartingWith("line 2 ")
          .withMessageNotContaining("hunter2");
    }
  }
}
