package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.stretch;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.skein.template.Template;
import dev.skein.template.TemplateException;
import java.util.Locale;
import java.util.Optional;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

class TemplatePropertyTest extends ParserProperties {
  private static final JsonElement VALUE =
      JsonParser.parseString(
          """
          {"Name": "web", "Slot": 3, "Ratio": 0.25, "Up": true, "None": null,
           "Args": ["a", "b c", ""], "Labels": {"tier": "front", "a.b": "Straße"}}\
          """);

  @Override
  Arbitrary<String> wellFormed() {
    var text = word("$.Name $.Labels.tier \"a\\n\\\"b\" `c,d`");
    for (int depth = 0; depth < 2; depth++) {
      text = any(text, all("(", call(text), ")"));
    }
    var value = any(text, word(". $ $.Slot $.Ratio $.Up $.None $.Args -1.5 nil false"));
    var condition = any(value, all(word("eq ne lt le gt ge and or contains"), " ", value, " `a`"));
    var block = any("text\n", "{{/* comment */}}", all("{{- ", condition, " | json -}}"));
    for (int depth = 0; depth < 2; depth++) {
      var body = several(block, "");
      var head =
          any(
              all(word("if with"), " ", condition),
              all("range ", optional("$key, $each := "), word("$.Args $.Labels")));
      block =
          any(
              block,
              all("{{$x := ", value, "}}{{len $x}}{{not $x}}"),
              all("{{", head, "}}", body, optional("{{else", optional(" if ."), "}}-"), "{{end}}"));
    }
    return several(block, "");
  }

  private static Arbitrary<String> call(Arbitrary<String> text) {
    return any(
        all(word("upper lower title json print println"), " ", text),
        all("join (split ", text, " `,`) `+`"),
        all("replace ", text, " ", word("`` `e`"), " `ee`"),
        all("pad ", text, " ", number(0, 9), " 1"),
        all("truncate ", text, " ", number(-1, 9)),
        all("slice ", text, " 0"),
        all("printf `%", word("s v -8s .2s"), " %", word("d 04d x"), " %.1f%%` ", text, " 7 0.5"),
        all("index $.Args ", number(0, 2)),
        "index $.Labels `a.b`");
  }

  @Override
  boolean check(String input) {
    var strict = apply(input, true);
    var lenient = apply(input, false);
    if (strict.isPresent()) {
      assertThat(strict.get().length()).isLessThanOrEqualTo(Template.OUTPUT_MAX);
      assertThat(lenient).isEqualTo(strict);
    }
    return strict.isPresent();
  }

  @Property
  void aQuotedTextIsPrintedUnchanged(@ForAll("text") String text) {
    var literal = '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    assertThat(apply("{{" + literal + "}}", true)).contains(text);
    assertThat(apply("{{printf " + literal.replace("%", "%%") + "}}", true)).contains(text);
  }

  @Provide
  Arbitrary<String> text() {
    return Arbitraries.strings().withChars("{}\"\\`%vs -\n").ofMaxLength(12);
  }

  @Property
  void lettersChangeTheirCaseAsInJava(@ForAll("letters") String text) {
    assertThat(apply("{{upper `" + text + "`}}", true)).contains(text.toUpperCase(Locale.ROOT));
    assertThat(apply("{{lower `" + text + "`}}", true)).contains(text.toLowerCase(Locale.ROOT));
  }

  @Provide
  Arbitrary<String> letters() {
    return several(any(several(word("a Z ß İ ŉ ﬃ Σ ΟΔΟΣ Straße"), ""), "𐐨𐐨𐐀"), " ");
  }

  @Property
  void deepNestingIsRefused(@ForAll("opening") String opening) {
    assertThat(check("{{if 1}}{{" + stretch(opening))).isFalse();
  }

  @Provide
  Arbitrary<String> opening() {
    return Arbitraries.of("(", "not (", ".a", "1|not ", "if 1}}{{", "else if 1}}{{", "range $}}{{");
  }

  @Example
  void theCaseOfALongTextChangesWithinTheBound() {
    assertThat(apply("{{upper `" + stretch("ß") + "`}}", true)).contains(stretch("S").repeat(2));
    assertThat(apply("{{lower `" + stretch("İ") + "` | len}}", true)).contains("131072");
    assertThat(apply("{{lower `" + stretch("Σ") + "`}}", true).orElseThrow()).endsWith("σς");
    assertThat(apply("{{printf `%S` `" + stretch("ß") + "`}}", true)).isEmpty();
    assertThat(apply("{{printf `%S` `Straße`}}", true)).contains("STRASSE");
  }

  private static Optional<String> apply(String source, boolean strict) {
    return Bounded.parse(
        () -> Template.parse(source, strict).apply(VALUE), TemplateException.class);
  }
}
