package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.value.MountOption;
import java.nio.file.InvalidPathException;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

class MountFlagPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var field =
        any(
            all("type=", word("volume bind TMPFS")),
            all(word("source= src= volume-subpath= volume-driver="), word("data /srv ./a/../b")),
            all(
                word("readonly ro volume-nocopy bind-nonrecursive bind-create-src"),
                optional("=", word("1 0 true False"))),
            all("bind-recursive=", word("enabled disabled writable readonly")),
            word("consistency=cached bind-propagation=rslave tmpfs-mode=1770"),
            all("tmpfs-size=", number(0, 8_000), optional(".5"), optional(word("b k MB GiB p"))),
            all(word("volume-label= volume-opt="), "o=", path())
                .map(MountFlagPropertyTest::quoted));
    return all(optional(several(field, ","), ","), word("target= dst= destination="), "/data");
  }

  @Override
  boolean check(String input) {
    var parsed =
        Bounded.parse(
            () -> MountOption.parse(input),
            IllegalArgumentException.class,
            InvalidPathException.class);
    parsed.ifPresent(mount -> aQuotedFieldIsReadBack(mount.get("Target").getAsString()));
    return parsed.isPresent();
  }

  @Property
  void aQuotedFieldIsReadBack(@ForAll("path") String path) {
    var mount = MountOption.parse(quoted("target=" + path) + ",readonly");
    assertThat(mount.get("Target").getAsString()).isEqualTo(path);
    assertThat(mount.get("ReadOnly").getAsBoolean()).isTrue();
  }

  @Example
  void aCommaMayFollowAQuoteWithinAField() {
    assertThat(MountOption.parse("\"target=\"\"a\"\",b\"").get("Target").getAsString())
        .isEqualTo("\"a\",b");
    // Not CSV, but it has only one meaning.
    assertThat(MountOption.parse("\"target=\"a\"\",ro").get("Target").getAsString())
        .isEqualTo("\"a\"");
  }

  @Provide
  Arbitrary<String> path() {
    return Arbitraries.strings().withChars("/a,\"= ").ofMinLength(1).ofMaxLength(8);
  }

  /// As in CSV.
  private static String quoted(String field) {
    return '"' + field.replace("\"", "\"\"") + '"';
  }
}
