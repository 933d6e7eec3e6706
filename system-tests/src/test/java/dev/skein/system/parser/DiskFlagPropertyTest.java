package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.value.VmValues;
import net.jqwik.api.Arbitrary;

class DiskFlagPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    return all(
        optional("source="),
        word("data log-{{.Task.Slot}} {{.Service.Name}}_a"),
        ",size=",
        number(1, 8_000),
        word("m g GiB"),
        optional(",name=", word("a archive")),
        optional(",readonly"));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> VmValues.disk(input), IllegalArgumentException.class);
    parsed.ifPresent(disk -> assertThat(disk.get("Target").getAsString()).startsWith("/dev/"));
    return parsed.isPresent();
  }
}
