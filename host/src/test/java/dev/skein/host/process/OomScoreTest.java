package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A file stands for the daemon's score, because containers lack the right to go below 0.
final class OomScoreTest {

  private static OomScore score(Path directory, int value) throws IOException {
    return new OomScore(Files.writeString(directory.resolve("oom_score_adj"), value + "\n"));
  }

  @Test
  void theDaemonIsProtectedUnlessTheAdministratorHasChosen(@TempDir Path directory)
      throws IOException {
    var usual = score(directory, 0);
    usual.protect();
    assertThat(usual.file()).hasContent("-500");

    var chosen = score(directory, -100);
    chosen.protect();
    assertThat(chosen.file()).hasContent("-100");
  }

  @Test
  void aChildOfAProtectedDaemonInheritsNoScoreAndKeepsItsArguments(@TempDir Path directory)
      throws IOException {
    assumeTrue(
        Integer.parseInt(Files.readString(OomScore.OWN.file()).strip()) <= 0,
        "a process that was given a positive score may not go below it");
    var program = List.of("sh", "-c", "echo $(cat /proc/self/oom_score_adj) \"$0\"", "a  $b");
    var command = new ArrayList<>(List.of("choom", "-n", "1000", "--"));
    command.addAll(score(directory, -500).unprotected(program));

    try (var output = new ProcessBuilder(command).start().inputReader()) {
      assertThat(output.readLine()).isEqualTo("0 a  $b");
    }
    assertThat(score(directory, 0).unprotected(program)).isEqualTo(program);
  }
}
