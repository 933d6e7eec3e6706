package dev.skein.system.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/// A shell line that a test talks to while it runs. Closing kills what is left of it.
public final class Shell implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private final Process process;
  private final Path output;

  /// Starts the line.
  ///
  /// @param terminal whether it gets a pseudo-terminal, from `script`
  /// @param directory where it runs and its output is kept
  public Shell(String line, boolean terminal, Map<String, String> environment, Path directory)
      throws IOException {
    output = Files.createTempFile(directory, "output", null);
    var builder =
        new ProcessBuilder(
            terminal ? List.of("script", "-qefc", line, "/dev/null") : List.of("sh", "-c", line));
    builder.environment().putAll(environment);
    builder.environment().put("SHELL", "/bin/sh");
    process =
        builder
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
  }

  /// Types a line.
  public void type(String line) throws IOException {
    process.getOutputStream().write((line + "\n").getBytes(UTF_8));
    process.getOutputStream().flush();
  }

  /// Waits until it has printed the text.
  public void expect(String text) throws Exception {
    Await.until(
        "it prints " + text, PATIENCE, () -> assertThat(output).content(UTF_8).contains(text));
  }

  /// Waits for this exit code, and returns what it printed on both streams.
  public String end(int code) throws IOException, InterruptedException {
    var ended = process.waitFor(PATIENCE);
    var text = Files.readString(output).strip();
    assertThat(ended).as("it ends; it printed: %s", text).isTrue();
    assertThat(process.exitValue()).as("its exit code; it printed: %s", text).isEqualTo(code);
    return text;
  }

  @Override
  public void close() {
    var descendants = process.descendants().toList();
    process.destroyForcibly();
    descendants.forEach(ProcessHandle::destroyForcibly);
  }
}
