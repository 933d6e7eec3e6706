package dev.skein.system.suite;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.gate.Row;
import dev.skein.chaos.gate.Rows;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Whatever is left to `./verify --release` names something cheaper that CI runs.
class ReleaseOnlyTest {
  /// A condition of JUnit, or an assumption, about the property that `./verify --release` sets.
  private static final Pattern CONDITION =
      Pattern.compile("(@(Enabled|Disabled)If|assum)\\w*\\([^;{]*\"skein\\.release\"");

  private final Path checkout = Path.of("..");

  @Test
  void everyCheaperTestExistsAndRunsInCi() throws IOException {
    var sources = new TestSources(TestSources.files(checkout));
    assertThat(sources.exclusions()).hasSizeGreaterThan(40);
    assertThat(problems(sources)).isEmpty();
  }

  @Test
  void onlyTheAnnotationLeavesATestToTheRelease() throws IOException {
    var conditional = new ArrayList<String>();
    for (var file : TestSources.files(checkout)) {
      if (CONDITION.matcher(Files.readString(file)).find()) {
        conditional.add(file.getFileName().toString());
      }
    }
    assertThat(conditional).containsExactly("ReleaseOnly.java");
  }

  @Test
  void aReferenceToWhatDoesNotRunIsFound(@TempDir Path directory) throws IOException {
    var sample =
        """
        class CheapTest {
          @Test void runs() {}
          @Test @Disabled void off() {}
          @Test @ReleaseOnly(cheaper = "CheapTest#runs") void slow() {}
          void helper() {}
          @Nested class Short extends ShortStory {}
          @Nested @ReleaseOnly(gateRows = "kill the leader") class Long extends LongStory {}
        }
        abstract class ShortStory { @Test void step() {} }
        abstract class LongStory { @Test void step() {} }
        class Misnamed { @Test @ReleaseOnly void step() {} @Test void other() {} }
        @ReleaseOnly(
            cheaper = {
              "CheapTest", "ShortStory#step", "GoneTest", "CheapTest#gone", "CheapTest#off",
              "CheapTest#slow", "CheapTest#helper", "LongStory", "Misnamed", "CostlyTest"
            },
            gateRows = "kill a follower")
        class CostlyTest { @Test void step() {} }
        """;
    var file = Files.writeString(directory.resolve("Sample.java"), sample);

    assertThat(problems(new TestSources(List.of(file))))
        .containsExactly(
            "Misnamed#step names nothing cheaper",
            "CostlyTest: CI runs no test GoneTest",
            "CostlyTest: CI runs no test CheapTest#gone",
            "CostlyTest: CI runs no test CheapTest#off",
            "CostlyTest: CI runs no test CheapTest#slow",
            "CostlyTest: CI runs no test CheapTest#helper",
            "CostlyTest: CI runs no test LongStory",
            "CostlyTest: CI runs no test Misnamed",
            "CostlyTest: CI runs no test CostlyTest",
            "CostlyTest: the short gate has no row kill a follower");
  }

  private static List<String> problems(TestSources sources) {
    var shortRows = Rows.ALL.stream().filter(row -> row.shortCount() > 0).map(Row::name).toList();
    var problems = new ArrayList<String>();
    for (var exclusion : sources.exclusions()) {
      if (exclusion.cheaper().isEmpty() && exclusion.gateRows().isEmpty()) {
        problems.add(exclusion.place() + " names nothing cheaper");
      }
      for (var test : exclusion.cheaper()) {
        if (!sources.runsInCi(test)) {
          problems.add(exclusion.place() + ": CI runs no test " + test);
        }
      }
      for (var row : exclusion.gateRows()) {
        if (!shortRows.contains(row)) {
          problems.add(exclusion.place() + ": the short gate has no row " + row);
        }
      }
    }
    return problems;
  }
}
