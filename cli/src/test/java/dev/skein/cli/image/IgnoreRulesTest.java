package dev.skein.cli.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IgnoreRulesTest {
  @ParameterizedTest
  @CsvSource({
    "node_modules, node_modules/a/b, true",
    "node_modules, web/node_modules, false",
    "**/node_modules, web/node_modules/a, true",
    "**/node_modules, node_modules, true",
    "**/node_modules, my_node_modules, false",
    "/build/, build/out, true",
    "./a/../b, b, true",
    "*.log, a.log, true",
    "*.log, logs/a.log, false",
    "*.log, alog, false",
    "a/**, a/b/c, true",
    "a/**/z, a/z, true",
    "a/**/z, a/b/c/z, true",
    "temp?, tempa, true",
    "temp?, temp, false",
    "[a-c].txt, b.txt, true",
    "[^a-c].txt, b.txt, false",
    "a\\*, ab, false",
    "c++ (old), c++ (old), true",
    "*.md;!README.md, README.md, false",
    "!README.md;*.md, README.md, true",
    "*;!src, src/main.go, false",
    "'#a', '#a', false",
    "[, [, false",
    "., a, false"
  })
  void followsDockersRules(String lines, String path, boolean ignored) {
    assertThat(new IgnoreRules(lines.replace(";", " \r\n")).ignores(path)).isEqualTo(ignored);
  }

  @Test
  void aDirectoryIsSkippedOnlyIfAllInItIsIgnored() {
    assertThat(new IgnoreRules("*\n!src\n!*.json").ignoresAllOf("node_modules")).isTrue();
    var random = new Random(3);
    var skipped = 0;
    for (var round = 0; round < 5000; round++) {
      var text = "";
      for (var line = 0; line < 3; line++) {
        text += random.nextBoolean() ? "!" : "";
        text += path(random, List.of("a", "b", "*", "**", "a*", "?", "[ab]", "[", "\\")) + "\n";
      }
      var rules = new IgnoreRules(text);
      var names = List.of("a", "b", "ab");
      var directory = path(random, names);
      if (rules.ignoresAllOf(directory)) {
        skipped++;
        assertThat(rules.ignores(directory + "/" + path(random, names))).as(text).isTrue();
      }
    }
    assertThat(skipped).isGreaterThan(500);
  }

  private static String path(Random random, List<String> parts) {
    return random
        .ints(1 + random.nextInt(3), 0, parts.size())
        .mapToObj(parts::get)
        .collect(Collectors.joining("/"));
  }
}
