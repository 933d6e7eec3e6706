package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.vm.DescriptorParser;
import net.jqwik.api.Arbitrary;

class VmdkPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var extent =
        all(
            word("RW RDONLY"),
            " ",
            number(1, 1L << 33),
            " ",
            word("FLAT VMFS SPARSE"),
            " \"",
            any("a b.vmdk", word("./a a/.b ...")),
            "\"",
            optional(" ", number(0, 99)),
            any("\n", "\r\n"));
    return all(
        "# Disk DescriptorFile\nparentCID=ffffffff\n",
        several(extent, ""),
        optional("ddb.adapterType = \"ide\"\n"));
  }

  @Override
  boolean check(String input) {
    var extents =
        Bounded.parse(
            () -> DescriptorParser.extents(input.getBytes(UTF_8)), IllegalArgumentException.class);
    extents.ifPresent(all -> all.forEach(extent -> assertInside(extent.path())));
    return extents.isPresent();
  }

  static void assertInside(String path) {
    assertThat(path.split("/", -1)).doesNotContain("", "..");
    assertThat(path).doesNotContain(":", "\\", "\0");
  }
}
