package dev.skein.system.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.ProblemType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// The reference agrees with the code. With `REWRITE=1`, this test rewrites the stale pages.
class ReferencePagesTest {
  private static final String REWRITE = "REWRITE=1 ./verify --only ReferencePagesTest";

  /// Metrics are not registered, so the calls that report them are their only list. A metric's name
  /// has at least three words, unlike the names of Skein's nftables tables.
  private static final Pattern METRIC =
      Pattern.compile("\"((?:skein|process|jvm)_\\w+_\\w+)\"(?:,\\s*\"(.+?)(?<!\\\\)\"[,)])?");

  @Test
  void noPageIsStale() throws IOException {
    var sources = sources();
    var commands = new CommandPages();
    var stale = new ArrayList<String>();
    var unwritten = new ArrayList<String>();
    var pages = files(Checkout.root().resolve("docs/reference"));
    assertThat(pages)
        .map(page -> page.getFileName().toString())
        .contains("commands.md", "settings.md", "problems.md", "metrics.md", "limits.md");
    for (var file : pages) {
      var name = file.getFileName().toString();
      var page = Files.readString(file);
      var withTables =
          switch (name) {
            case "commands.md" -> commands.updateCommands(page);
            case "settings.md" -> TableRows.update(page, commands.settings());
            case "problems.md" -> TableRows.update(page, problems());
            case "metrics.md" -> TableRows.update(page, metrics(sources));
            default -> page;
          };
      var current = new ConstantNumbers(sources).update(withTables);
      if (!current.equals(page)) {
        if ("1".equals(System.getenv("REWRITE"))) {
          Files.writeString(file, current);
        } else {
          stale.add(name);
        }
      }
      current
          .lines()
          .filter(line -> line.contains(TableRows.UNWRITTEN))
          .forEach(line -> unwritten.add(name + ": " + line));
    }
    assertThat(stale).as("stale pages of the reference; run: %s", REWRITE).isEmpty();
    assertThat(unwritten).as("new rows of the reference; write their last cells").isEmpty();
  }

  @Test
  void rowsFollowTheCodeAndKeepThePagesOwnCells() {
    var head = "Text.\n\n| Name | Help | Notes |\n|---|---|---|\n";
    var page = head + "| `b` | old | x\\|y |\n| `gone` | old | note |\n| `a` | old | |\n";
    var rows = List.of(List.of("`a`", "1|2"), List.of("`b`", "3"), List.of("`c`", "4"));
    assertThat(TableRows.update(page, rows))
        .isEqualTo(head + "| `b` | 3 | x\\|y |\n| `c` | 4 | UNWRITTEN |\n| `a` | 1\\|2 | |\n");
  }

  @Test
  void numbersFollowTheirConstantsInThePagesUnits() throws IOException {
    var numbers = new ConstantNumbers(sources());
    assertThat(numbers.update("7 or 7 KiB<!--StateLimits.BYTES_PER_SET-->"))
        .isEqualTo("7 or 1,024 KiB<!--StateLimits.BYTES_PER_SET-->");
    assertThat(numbers.update("7 minutes<!--ApiLimits.DEFAULT.requestTimeout-->"))
        .startsWith("0.5 minutes<");
    assertThatThrownBy(() -> numbers.update("7<!--StateLimits.GONE-->"))
        .hasMessageContaining("StateLimits.GONE");
    assertThatThrownBy(() -> numbers.update("seven<!--StateLimits.NODES-->"))
        .hasMessageContaining("no number");
  }

  private static List<List<String>> problems() {
    return Stream.of(ProblemType.values())
        .filter(type -> type != ProblemType.UNRECOGNIZED && type.getNumber() != 0)
        .map(type -> List.of("`" + Problems.word(type) + "`"))
        .toList();
  }

  private static List<List<String>> metrics(List<Path> sources) throws IOException {
    var rows = new ArrayList<List<String>>();
    for (var file : sources) {
      var source = Files.readString(file);
      for (var metric : METRIC.matcher(source).results().toList()) {
        var name = metric.group(1);
        assertThat(metric.group(2)).as("the help of %s, as one literal after it", name).isNotNull();
        var isHistogram = source.substring(0, metric.start()).strip().endsWith(".histogram(");
        var type = isHistogram ? "histogram" : name.endsWith("_total") ? "counter" : "gauge";
        rows.add(List.of("`" + name + "`", type, metric.group(2).translateEscapes()));
      }
    }
    return rows;
  }

  /// The program's Java files. The benchmarks and build tools are not part of the program.
  private static List<Path> sources() throws IOException {
    var sources = new ArrayList<Path>();
    try (var modules = Files.list(Checkout.root())) {
      for (var module : modules.sorted().toList()) {
        var directory = module.resolve("src/main/java");
        if (Files.isDirectory(directory)
            && !module.endsWith("bench")
            && !module.endsWith("tools")) {
          sources.addAll(files(directory));
        }
      }
    }
    return sources;
  }

  private static List<Path> files(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      return files.filter(Files::isRegularFile).sorted().toList();
    }
  }
}
