package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.image.outdated.VersionTag;
import dev.skein.manager.image.outdated.VersionTag.Updates;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;

class VersionTagPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    return all(
        optional(word("v jdk- RELEASE.")),
        number(0, 2030),
        optional(".", number(0, 99)),
        optional(word(". _ -"), number(0, 999_999)),
        optional(word("-alpine -alpine3.20 -pg16 _slim")),
        optional(word("-r -rc. -ls"), number(0, 200)));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> VersionTag.parse(input)).orElseThrow();
    parsed.ifPresent(tag -> {
      assertThat(tag.form().chars().filter(c -> c == '#')).hasSameSizeAs(tag.numbers());
      assertThat(tag.updates(List.of(input, input + "x"))).isEqualTo(new Updates("", ""));
    });
    return parsed.isPresent();
  }

  /// A number such as 1603 stands for the version 16.3, so integers give the expected order.
  @Property
  void theUpdatesAreTheHighestVersionsOfTheSameForm(
      @ForAll @IntRange(min = 800, max = 1199) int own,
      @ForAll @Size(max = 30) List<@IntRange(min = 800, max = 1199) Integer> others) {
    var tags = new ArrayList<String>();
    for (int other : others) {
      tags.addAll(List.of(tag(other), tag(other + 1) + "3.20", "v" + tag(other + 2)));
    }
    var newer = others.stream().filter(it -> it > own && it / 100 == own / 100);
    var newerMajor = others.stream().filter(it -> it / 100 > own / 100);

    assertThat(VersionTag.parse(tag(own)).orElseThrow().updates(tags))
        .isEqualTo(
            new Updates(
                newer.max(Integer::compare).map(VersionTagPropertyTest::tag).orElse(""),
                newerMajor.max(Integer::compare).map(VersionTagPropertyTest::tag).orElse("")));
  }

  private static String tag(int version) {
    return version / 100 + "." + version % 100 + "-alpine";
  }
}
