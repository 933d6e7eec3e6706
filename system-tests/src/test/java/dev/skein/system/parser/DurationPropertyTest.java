package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.stretch;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.GoDuration;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;

class DurationPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var amount = all(number(0, 99_999), optional(".", number(0, Long.MAX_VALUE)));
    return several(all(amount, word("ns us µs μs ms s m h")), "");
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> GoDuration.parse(input), IllegalArgumentException.class);
    parsed.ifPresent(this::aPrintedDurationIsReadBack);
    return parsed.isPresent();
  }

  @Property
  void aPrintedDurationIsReadBack(@ForAll @LongRange(min = 0) long nanos) {
    assertThat(nanos).isNotNegative();
    assertThat(GoDuration.parse(GoDuration.format(nanos))).isEqualTo(nanos);
  }

  @Example
  void manyPartsAfterALongNumberAreAddedWithinTheBound() {
    var text = "0." + stretch("0") + "1s" + stretch("1s");
    assertThat(Bounded.parse(() -> GoDuration.parse(text))).contains(32_768_000_000_000L);
    assertThat(check(stretch("9") + "s" + stretch("1s"))).isFalse();
  }
}
