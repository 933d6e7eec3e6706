package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TreeListingTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "echo y >file && touch -d @1 file",
        "touch -d @1.5 file",
        "chmod +x file",
        "ln -f file twin",
        "ln -sf twin link && touch -hd @1 link",
        "rm twin",
        "mkfifo extra"
      })
  void eachKindOfChangeIsADifference(String change) throws IOException {
    run("mkdir -p a/v && cd a/v && echo x | tee file twin && ln -s file link && touch -hd @1 * .");
    run("cp -a a b");
    assertThat(differences()).isEmpty();

    run("cd b/v && " + change + " && touch -d @1 .");

    assertThat(differences()).hasSize(1);
  }

  private void run(String script) throws IOException {
    Programs.output("sh", "-c", "cd \"$0\" && " + script, directory.toString());
  }

  private List<String> differences() throws IOException {
    return TreeListing.differences(directory.resolve("a"), directory.resolve("b"), List.of("v"));
  }
}
