package dev.skein.system.parser;

import java.util.Arrays;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;

/// Generators for grammars, and for damage to their texts. A part of a grammar is a literal text or
/// a generator.
final class Texts {
  /// The longest argument that Linux passes to a program.
  static final int LENGTH_MAX = 128 << 10;

  /// Separators, numbers beyond each integer type, and letters whose other case is longer or
  /// depends on their neighbours.
  private static final List<String> AWKWARD =
      List.of(
          ("\0|\t|\r|\n| |\"|'|`|\\|%|$|,|.|:|;|=|-|+|/|@|(|)|[|]|{|}|0|9|a|Z|65536|2147483648"
                  + "|4294967296|9223372036854775808|1e999999999|ß|İ|Σ|٣|😀")
              .split("\\|"));

  private Texts() {}

  /// One of the parts.
  static Arbitrary<String> any(Object... parts) {
    return Arbitraries.oneOf(List.<Arbitrary<? extends String>>copyOf(generators(parts)));
  }

  /// One of the words, which blanks separate.
  static Arbitrary<String> word(String words) {
    return Arbitraries.of(words.split(" "));
  }

  /// The parts, one after another.
  static Arbitrary<String> all(Object... parts) {
    return Combinators.combine(generators(parts)).as(texts -> String.join("", texts));
  }

  /// All of the parts, or an empty text.
  static Arbitrary<String> optional(Object... parts) {
    return any("", all(parts));
  }

  /// One to four texts.
  static Arbitrary<String> several(Arbitrary<String> part, String separator) {
    return part.list().ofMinSize(1).ofMaxSize(4).map(texts -> String.join(separator, texts));
  }

  static Arbitrary<String> number(long min, long max) {
    return Arbitraries.longs().between(min, max).map(String::valueOf);
  }

  /// The texts, each with up to three short ranges replaced.
  static Arbitrary<String> damaged(Arbitrary<String> texts) {
    var edit =
        Combinators.combine(place(), Arbitraries.integers().between(0, 3), any("", awkward()))
            .as(Edit::new);
    return edited(texts, edit, 0, 3);
  }

  /// The texts, each with one or two ranges or awkward texts repeated thousands of times.
  static Arbitrary<String> stretched(Arbitrary<String> texts) {
    var inserted =
        Combinators.combine(place(), awkward())
            .as((place, text) -> new Edit(place, 0, stretch(text)));
    var repeated =
        Combinators.combine(texts, place(), Arbitraries.integers().between(1, 12))
            .as((text, place, length) -> {
              int from = place % (text.length() + 1);
              var range = text.substring(from, Math.min(text.length(), from + length));
              return new Edit(from, 0, stretch(range)).applyTo(text);
            });
    return Arbitraries.oneOf(edited(texts, inserted, 1, 2), edited(repeated, inserted, 0, 1));
  }

  /// The text, repeated until it has half of [#LENGTH_MAX].
  static String stretch(String text) {
    return text.repeat(LENGTH_MAX / 2 / Math.max(1, text.length()));
  }

  private record Edit(int place, int length, String replacement) {
    String applyTo(String text) {
      int from = place % (text.length() + 1);
      return new StringBuilder(text).replace(from, from + length, replacement).toString();
    }
  }

  private static Arbitrary<String> edited(
      Arbitrary<String> texts, Arbitrary<Edit> edit, int min, int max) {
    return Combinators.combine(texts, edit.list().ofMinSize(min).ofMaxSize(max))
        .as((text, edits) -> {
          var result = text;
          for (var each : edits) {
            result = each.applyTo(result);
          }
          return result;
        });
  }

  private static Arbitrary<String> awkward() {
    return Arbitraries.of(AWKWARD);
  }

  /// Even, because jqwik's own numbers are mostly small.
  private static Arbitrary<Integer> place() {
    return Arbitraries.randomValue(random -> random.nextInt(1 << 20));
  }

  private static List<Arbitrary<String>> generators(Object... parts) {
    return Arrays.stream(parts)
        .map(part -> part instanceof Arbitrary<?> generator ? generator : Arbitraries.just(part))
        .map(generator -> generator.map(String::valueOf))
        .toList();
  }
}
