package dev.skein.tools.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.skein.tools.junit.Result.Kind;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TestRunTest {
  static class Sample {
    @Test
    void passes() {}

    @Test
    @Tag("slow")
    void fails() {
      throw new AssertionError("two\nlines");
    }

    @Test
    void lacksAProgram() {
      abort("needs the package rsync");
    }

    @Test
    void lacksADriver() {
      abort("the kernel lacks XFS");
    }
  }

  static class BrokenSetUp {
    @BeforeAll
    static void start() {
      assertThat("no cluster").isEmpty();
    }

    @Test
    void neverRuns() {}
  }

  private static List<String> run(Class<?> tests, Predicate<String> maySkip, String... arguments) {
    var results = new ArrayList<Result>();
    var reporter =
        new Reporter(new PrintStream(OutputStream.nullOutputStream()), maySkip, results::add);
    TestRun.run(List.of(tests.getName()), new Selection(List.of(arguments)), reporter);
    return results.stream()
        .map(result -> Result.parse(result.line()).orElseThrow())
        .filter(result -> result.kind() != Kind.CLASS_ENDED)
        .map(result -> result.kind() + " " + result.test())
        .toList();
  }

  @Test
  void fastAndSlowDivideTheTests() {
    assertThat(run(Sample.class, _ -> true, "--fast"))
        .containsExactlyInAnyOrder(
            "PASSED passes()", "SKIPPED lacksAProgram()", "SKIPPED lacksADriver()");
    assertThat(run(Sample.class, _ -> true, "--slow")).containsExactly("FAILED fails()");
  }

  @Test
  void aSelectionIsFastUnlessItHasATaggedTestOrAStory() {
    var sample = List.of(Sample.class.getName());
    var all = new Selection(List.of());
    assertThat(TestRun.areFast(sample, new Selection(List.of("*#passes")))).isTrue();
    assertThat(TestRun.areFast(sample, all)).isFalse();
    assertThat(TestRun.areFast(List.of("story.CrashStoryTest"), all)).isFalse();
  }

  @Test
  void aMissingProgramFailsARelease() throws IOException {
    assertThat(
            run(Sample.class, TestRun.listedIn(Path.of("../config/release-skips.txt")), "*#lacks*"))
        .containsExactlyInAnyOrder("FAILED lacksAProgram()", "SKIPPED lacksADriver()");
  }

  @Test
  void aMistypedPatternIsNamedBesideAGoodOne() {
    var reporter =
        new Reporter(new PrintStream(OutputStream.nullOutputStream()), _ -> true, _ -> {});
    var selection = new Selection(List.of("*#passes", "*#typo", "OfAnotherModuleTest"));
    assertThat(TestRun.run(List.of(Sample.class.getName()), selection, reporter))
        .containsExactly("*#typo");
  }

  @Test
  void aFailedSetUpIsAFailure() {
    assertThat(run(BrokenSetUp.class, _ -> true)).containsExactly("FAILED ");
  }

  @ParameterizedTest
  @CsvSource({
    "LabTest, true",
    "abTest, false",
    "LabTest$Lan, true",
    "LabTest$La, false",
    "LabTest#jo*, true",
    "LabTest$Lan#leaves+joins, true",
    "LabTest#leaves, false",
    "vm.*, true",
    "dev/vm/**/*Test, true",
    "!LabTest, false",
    "!LabTest$Vm, true"
  })
  void aPatternChoosesTests(String pattern, boolean isChosen) {
    assertThat(new Selection(List.of(pattern)).chooses("dev.vm.LabTest$Lan", "joins", Set.of()))
        .isEqualTo(isChosen);
  }
}
