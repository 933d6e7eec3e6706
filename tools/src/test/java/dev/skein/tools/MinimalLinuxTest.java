package dev.skein.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Runs `tools/minimal-linux` on a machine that has an undeclared program.
@Tag("programs")
class MinimalLinuxTest {
  private static final Path UNDECLARED = Path.of("/usr/bin/git");

  private static String run(String script) throws Exception {
    assertThat(UNDECLARED).isExecutable();
    var process =
        new ProcessBuilder("./minimal-linux", "sh", "-c", script + "; echo exit $?")
            .redirectErrorStream(true)
            .start();
    return new String(process.getInputStream().readAllBytes(), UTF_8).strip();
  }

  @Test
  void declaredProgramsAndTheJdkRun() throws Exception {
    assertThat(run("java --version | /bin/cat | grep 25")).endsWith("exit 0");
  }

  @Test
  void anUndeclaredProgramIsNotInThePath() throws Exception {
    assertThat(run("git --version")).endsWith("exit 127");
  }

  @Test
  void anUndeclaredProgramIsMissingAtItsAbsolutePath() throws Exception {
    var output = run(UNDECLARED + " --version");
    assumeFalse(output.contains("only PATH is restricted"), "needs root or user namespaces");
    assertThat(output).endsWith("exit 127");
  }
}
