package dev.skein.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.tools.junit.Selection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Checks this checkout's own list of parts.
class PartListTest {
  private static final Path TOP = Path.of("").toAbsolutePath().getParent();
  private static final Pattern NESTED = Pattern.compile("(?s)\n  @Nested.*?class (\\w+)");

  private static List<String> lines;
  private static List<Part> parts;
  private static Inputs inputs;

  @BeforeAll
  static void read() throws IOException {
    lines = Files.readAllLines(TOP.resolve("config/parts.txt"));
    parts = PartList.parse(lines);
    inputs = new Inputs(TOP, "", "");
  }

  private static List<Part> of(String run) {
    return parts.stream().filter(part -> part.runs().contains(run)).toList();
  }

  @Test
  void everyTestClassRunsOnceInCiAndInAReleaseAndEveryStoryForACandidate() throws IOException {
    var full = of("full").stream().flatMap(part -> part.tests().stream()).toList();
    var release = testsWithThoseOfScripts("release");
    var candidate = testsWithThoseOfScripts("candidate");
    var files = inputs.matches("*/src/test/java/**Test.java");
    assertThat(files).hasSizeGreaterThan(500);
    for (var file : files) {
      var module = file.replaceFirst("/.*", "").replace("chaos-tests", "system-tests");
      var outer = file.replaceAll(".*/src/test/java/|\\.java$", "").replace('/', '.');
      var nested =
          NESTED
              .matcher(Files.readString(TOP.resolve(file)))
              .results()
              .map(each -> outer + "$" + each.group(1))
              .toList();
      for (var name : nested.isEmpty() ? List.of(outer) : nested) {
        for (var tags : List.of(Set.<String>of(), Set.of("slow"))) {
          assertThat(count(full, module, name, tags))
              .as("parts of --full with %s %s", name, tags)
              .isOne();
          assertThat(count(release, module, name, tags))
              .as("parts of --release with %s %s", name, tags)
              .isPositive();
          if (outer.endsWith("StoryTest")) {
            assertThat(count(candidate, module, name, tags))
                .as("parts of --candidate with %s %s", name, tags)
                .isPositive();
          }
        }
      }
    }
  }

  private static List<Part.Tests> testsWithThoseOfScripts(String run) {
    var tests = new ArrayList<>(of(run).stream().flatMap(part -> part.tests().stream()).toList());
    Map.of(
            "UpgradeStoryTest", "system-tests/upgrade \\w+",
            "UpgradedMatricesStoryTest", "system-tests/upgrade \\w+ UpgradedMatricesStoryTest",
            "PackagedMatricesStoryTest", "dist/matrix-test")
        .forEach((test, command) -> {
          assertThat(of(run)).anyMatch(part -> part.command().matches(command));
          tests.add(new Part.Tests("system-tests", new Selection(List.of(test))));
        });
    return tests;
  }

  @Test
  void noPartDrawsANewSeedAtEachTry() {
    assertThat(parts)
        .map(Part::command)
        .filteredOn(command -> command.matches("chaos-tests/(gate|month) (?!--sabotage).*"))
        .hasSizeGreaterThan(20)
        .allMatch(command -> command.contains(" --seed "));
  }

  private static long count(List<Part.Tests> all, String module, String name, Set<String> tags) {
    return all.stream()
        .filter(
            tests -> tests.module().equals(module) && tests.selection().chooses(name, "test", tags))
        .count();
  }

  @Test
  void thePreviousReleaseAndEveryFuzzerHaveTheirParts() {
    var names = of("release").stream().map(Part::name).toList();
    assertThat(inputs.matches("system-tests/released/*/commands.txt"))
        .hasSize(1)
        .map(file -> "mixed-" + Path.of(file).getName(2))
        .containsExactlyElementsOf(names.stream().filter(it -> it.startsWith("mixed-")).toList());
    assertThat(inputs.matches("**/system/parser/*PropertyTest.java"))
        .isNotEmpty()
        .map(file -> file.replaceFirst(".*/(\\w+)PropertyTest.java", "fuzz-$1"))
        .isSubsetOf(names);
  }

  @Test
  void onlyThePartsThatAgeOneClusterAreLongerThanTwentyMinutes() {
    assertThat(parts)
        .filteredOn(part -> part.expected().compareTo(Duration.ofMinutes(20)) > 0)
        .map(Part::name)
        .containsExactly("simulated-years", "story-Ageing", "unbroken-gate");
  }

  @Test
  void everyInputExistsAndAllOfTheProgramIsAnInputOfAStory() throws IOException {
    assertThat(parts.stream().flatMap(part -> part.inputs().stream()).distinct())
        .filteredOn(glob -> inputs.matches(glob).isEmpty())
        .containsExactly(Inputs.PROGRAMS);
    var files = inputs.files(named("story-Core"));
    assertThat(inputs.matches("*/src/main/**"))
        .filteredOn(file -> !files.contains(file))
        .allMatch(file -> file.matches("(bench|tools)/.*"));
  }

  @Test
  void aStoryDependsOnItsFixturesButNotOnOtherStories() throws IOException {
    assertThat(inputs.files(named("story-Core")))
        .map(file -> file.replaceFirst(".*/", ""))
        .contains("CoreStoryTest.java", "TestCluster.java", "TestNode.java", "junit")
        .doesNotContain("CrashStoryTest.java");
  }

  @Test
  void onlyThePartsThatReadTheManualDependOnIt() {
    assertThat(of("release"))
        .filteredOn(part ->
            part.inputs().stream()
                .flatMap(glob -> inputs.matches(glob).stream())
                .anyMatch(file -> file.endsWith(".md")))
        .map(Part::name)
        .containsExactlyInAnyOrder(
            "manual-pages",
            "manual-commands",
            "format-all",
            "fresh-readme-12",
            "fresh-readme-13",
            "fresh-maven-12",
            "fresh-maven-13",
            "fresh-package-12",
            "fresh-package-13",
            "known-bugs",
            "recipes",
            "simulated-months",
            "simulated-months-0",
            "simulated-months-500",
            "simulated-months-1000",
            "simulated-months-1500",
            "story-Monitoring",
            "story-ReleasedData",
            "story-Tutorial",
            "month",
            "month-sabotage");
  }

  private static Part named(String name) {
    return parts.stream().filter(part -> part.name().equals(name)).findFirst().orElseThrow();
  }

  @ParameterizedTest
  @CsvSource({
    "[runs=ful], a | 1m | | true, unknown run",
    "[parallel=0], a | 1m | | true, parallel must be",
    "[needs=b], a | 1m | | true, no earlier part is named b",
    "a | 1m | | true, a | 1m | | true, a second part",
    "'', a | soon | | true, is no time",
    "'', a | 1m | @all | true, unknown set @all",
    "'', ../a | 1m | | true, expected NAME"
  })
  void aWrongLineIsNamed(String first, String second, String problem) {
    assertThatThrownBy(() -> PartList.parse(List.of(first, second)))
        .hasMessageContainingAll("line 2", problem);
  }

  @Test
  void aDamagedListGivesPartsOrTheNumberOfALine() {
    var random = new Random(1);
    for (var round = 0; round < 100; round++) {
      var text = new StringBuilder(String.join("\n", lines));
      text.setCharAt(random.nextInt(text.length()), "|{}[]@=,\n ".charAt(random.nextInt(10)));
      try {
        assertThat(PartList.parse(text.toString().lines().toList()))
            .allMatch(part -> part.name().matches("[\\w-]+"));
      } catch (IllegalArgumentException e) {
        assertThat(e).hasMessageStartingWith("config/parts.txt, line ");
      }
    }
  }
}
