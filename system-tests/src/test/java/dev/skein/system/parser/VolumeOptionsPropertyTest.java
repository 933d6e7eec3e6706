package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.Mounts;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitrary;

class VolumeOptionsPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var password = all(word("pass= password= password2="), several(word("a ,, ro = \""), ""));
    return several(any(word("ro bind user=bob addr=nas"), password), ",");
  }

  /// Returns whether nothing was dropped. Only commas may be.
  @Override
  boolean check(String input) {
    var flags = flags(input);
    var joined = String.join(",", flags);
    assertThat(joined.replace(",", "")).isEqualTo(input.replace(",", ""));
    assertThat(flags(joined)).isEqualTo(flags);
    assertThat(flags).allMatch(flag -> flag.startsWith("pass") || !flag.contains(","));
    return joined.equals(input);
  }

  private static List<String> flags(String text) {
    return Bounded.parse(() -> Mounts.flags(Map.of("o", text))).orElseThrow();
  }
}
