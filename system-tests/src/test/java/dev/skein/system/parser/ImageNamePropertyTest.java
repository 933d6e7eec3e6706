package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.image.ImageName;
import net.jqwik.api.Arbitrary;

class ImageNamePropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var host =
        any(
            word("docker.io index.docker.io localhost 127.0.0.1 [::1] Registry.example"),
            all(word("localhost registry [fd00::1]"), ":", number(1, 65_535)));
    var component = any(word("library localhost nginx"), several(word("a b2 0"), "."), "a__b--c_d");
    return all(
        optional(host, "/"),
        several(component, "/"),
        optional(":", word("latest 1.28 5000 _V-1")),
        optional("@sha256:", "0123456789abcdef".repeat(4)));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> ImageName.parse(input), IllegalArgumentException.class);
    assertThat(ImageName.isValid(input)).isEqualTo(parsed.isPresent());
    parsed.ifPresent(name -> {
      assertThat(name.reference()).isNotEmpty();
      // The defaults may take a name beyond the longest that is read.
      if (name.toString().length() <= 512) {
        assertThat(ImageName.parse(name.familiar())).isEqualTo(name);
        assertThat(ImageName.parse(name.toString())).isEqualTo(name);
      }
    });
    return parsed.isPresent();
  }
}
