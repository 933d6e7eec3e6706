package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.yaml.YamlDocument;
import dev.skein.cli.yaml.YamlDocument.InvalidException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;

class YamlPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var scalar = word("a 1.10 true 'b' \"\\u00e9\\x41\\U0001F600\" !!str 😀");
    var value =
        any(word("a 1.10 'b' \"\\u00e9\\U0001F600\" 😀"), "*m", "{<<: *m, b: c}", "{<<: [*m, *m]}");
    return all(
        optional("%YAML 1.2\n---\n"),
        "m: &m {a: ",
        scalar,
        " }\n",
        "list:\n",
        several(
            all("- ", any(value, all("[", several(value, " , "), " ]"), "|2\n    text"), "\n"), ""),
        optional("---\n"));
  }

  @Override
  boolean check(String input) {
    return Bounded.parse(
            () -> Optional.ofNullable(YamlDocument.parse(input)), InvalidException.class)
        .isPresent();
  }

  @Example
  void aliasesCountAsWhatTheyName() {
    var doubled = new StringBuilder("a0: &a0 [x]\n");
    var nested = new StringBuilder(doubled);
    for (var i = 1; i < 40; i++) {
      doubled.append("a%1$d: &a%1$d [*a%2$d, *a%2$d]\n".formatted(i, i - 1));
      nested.append("a%1$d: &a%1$d [*a%2$d]\n".formatted(i, i - 1));
    }
    refused(doubled.toString(), "more than 1048576 characters, with aliases expanded");
    refused(nested.toString(), "nested deeper than 32 levels");
    refused("&a [*a]", "the alias *a names no value that ends before it");
  }

  @Example
  void theLimitsAreReachedButNotExceeded() {
    assertThat(check("[".repeat(YamlDocument.DEPTH_MAX) + "]".repeat(YamlDocument.DEPTH_MAX)))
        .isTrue();
    refused("[".repeat(YamlDocument.DEPTH_MAX + 1) + "]", "nested deeper than 32 levels");
    assertThat(check("x".repeat(YamlDocument.SIZE_MAX - 1))).isTrue();
    assertThat(check("x".repeat(YamlDocument.SIZE_MAX))).isFalse();
  }

  @Example
  void whatIsNotOneDocumentIsRefused() {
    refused("a: 1\n---\nb: 2\n", "a second document begins: keep only one");
    for (var text : List.of("a: \"\\UFFFFFFFF\"", "<<: a", "<<: [[a]]", "a: !<%zz> b")) {
      check(text);
    }
    refused("a: \033", "YAML does not allow the character U+001B");
  }

  @Example
  void tabsSeparateThePartsOfALineAndStayInValues() throws InvalidException {
    var text = "\t# c\na:\t'😀\tb'\t# c\n\t\nb:\t\n  -\tc\td\t\nc: |\n  e\t\n  \tf\n";
    var entries = ((MappingNode) Objects.requireNonNull(YamlDocument.parse(text))).getValue();
    var list = (SequenceNode) entries.get(1).getValueNode();
    assertThat(
            List.of(
                entries.get(0).getValueNode(),
                list.getValue().getFirst(),
                entries.get(2).getValueNode()))
        .map(value -> ((ScalarNode) value).getValue())
        .containsExactly("😀\tb", "c\td", "e\t\n\tf\n");
    assertThatThrownBy(() -> YamlDocument.parse("a:\n\tb: c\n")).hasMessageContaining("TAB");
  }

  private static void refused(String text, String message) {
    assertThatThrownBy(() -> YamlDocument.parse(text))
        .isInstanceOf(InvalidException.class)
        .hasMessage(message);
  }
}
