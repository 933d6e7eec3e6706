package dev.skein.system.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class TranscriptTest {

  private static List<Transcript> of(String page) {
    return Transcript.of(page.lines().toList());
  }

  @Test
  void theTutorialHasNoCodeThatItsStoryWouldOverlook() throws IOException {
    assertThat(Transcript.read(Checkout.root().resolve("docs/start/tutorial.md"))).isNotEmpty();
  }

  @Test
  void theRecipesHaveNoCodeThatTheirTestWouldOverlook() throws IOException {
    for (var name : List.of("upgrade", "pitr", "password", "table")) {
      var page = Checkout.root().resolve("docs/guides/postgres-" + name + ".md");
      assertThat(Transcript.read(page)).isNotEmpty().allMatch(step -> step.machine().equals("$"));
    }
  }

  @Test
  void aCommandGoesOnAfterABackslashAndThroughAHereDocument() {
    assertThat(
            of(
                """
                ```console
                a# echo \\
                  one
                one
                b# cat <<'EOF'
                c# two
                EOF
                ```
                """))
        .containsExactly(
            new Transcript(2, "a", "echo \\\n  one", List.of("one")),
            new Transcript(5, "b", "cat <<'EOF'\nc# two\nEOF", List.of()));
  }

  @Test
  void codeThatWouldNotBeRunIsRefused() {
    assertThatThrownBy(() -> of("```sh\nls\n```")).hasMessageContaining("line 1: code outside");
    assertThatThrownBy(() -> of("Text\n\n    ls")).hasMessageContaining("line 3: code outside");
    assertThatThrownBy(() -> of("```console\nls\n```")).hasMessageContaining("prompt is missing");
    assertThatThrownBy(() -> of("```console\na# ls")).hasMessageContaining("has no end");
  }

  @Test
  void onlyBlanksAndWhatAnEllipsisStandsForMayDiffer() {
    var step = new Transcript(1, "a", "ls", List.of("…", "…  web  2/2"));
    assertThat(step.shows("x1 web 2/2")).isTrue();
    assertThat(step.shows("one\ntwo\n\nx1   web   2/2  \n")).isTrue();
    assertThat(step.shows("x1 web 1/2")).isFalse();
    assertThat(step.shows("x1 web 2/2\nmore")).isFalse();
    assertThat(step.shows("Warning: no such image\nx1 web 2/2")).isFalse();
    assertThat(step.shows("")).isFalse();
  }
}
