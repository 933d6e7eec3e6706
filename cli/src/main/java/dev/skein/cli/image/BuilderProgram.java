package dev.skein.cli.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.framework.FailureException;
import dev.skein.common.file.TextFile;
import dev.skein.host.oci.Blob;
import dev.skein.host.process.Subprocess;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.Reader;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A builder's program, started without a shell.
///
/// @param scratch a directory of `workspace`
public record BuilderProgram(
    Path program, Map<String, String> environment, CommandWorkspace workspace, Path scratch) {
  /// A daemon that takes longer to answer a question counts as absent.
  private static final int ANSWER_SECONDS = 30;

  private static final int LAST_LINES = 30;
  private static final int LINE_CHARS_MAX = 2000;
  private static final Pattern COLOUR = Pattern.compile("\\e\\[[0-9;?]*[A-Za-z]");

  public String name() {
    return String.valueOf(program.getFileName());
  }

  BuilderProgram without(String... variables) {
    var all = new HashMap<>(environment);
    all.keySet().removeAll(Set.of(variables));
    return new BuilderProgram(program, all, workspace, scratch);
  }

  BuilderProgram with(Map<String, String> variables) {
    var all = new HashMap<>(environment);
    all.putAll(variables);
    return new BuilderProgram(program, all, workspace, scratch);
  }

  private Subprocess process(List<String> arguments) {
    var process = Subprocess.of(program.toString()).arguments(arguments).noInput();
    // Variables that stay as they are keep their bytes in any locale.
    process.environment().keySet().retainAll(environment.keySet());
    environment.forEach((name, value) -> {
      if (!value.equals(System.getenv(name))) {
        process.env(name, value);
      }
    });
    return process;
  }

  /// The output of a quick command; null if it fails.
  @Nullable String ask(String... arguments) throws IOException {
    var answer = Files.createTempFile(scratch, "answer", "");
    var process =
        workspace.start(
            process(List.of(arguments))
                .stdout(Redirect.to(answer.toFile()))
                .stderr(Redirect.DISCARD));
    process.onExit().completeOnTimeout(process, ANSWER_SECONDS, TimeUnit.SECONDS).join();
    return process.isAlive() || process.exitValue() != 0
        ? null
        : new String(TextFile.firstBytes(answer, 16 << 20), UTF_8).strip();
  }

  /// Runs a command, and passes on each line of its output and its errors.
  ///
  /// @param task for the error, which ends with the last lines
  public void run(String task, List<String> arguments, Consumer<String> lines) throws IOException {
    var process = workspace.start(process(arguments).mergeErrors());
    try (var output = process.inputReader(UTF_8)) {
      finish(task, process, output, lines);
    }
  }

  /// Runs a command, and copies its output.
  void copy(String task, List<String> arguments, OutputStream out) throws IOException {
    var errors = Files.createTempFile(scratch, "errors", "");
    var process = workspace.start(process(arguments).stderr(Redirect.to(errors.toFile())));
    Blob.copy(process::getInputStream, out);
    process.onExit().join();
    try (var output = new InputStreamReader(Files.newInputStream(errors), UTF_8)) {
      finish(task, process, output, _ -> {});
    }
  }

  private void finish(String task, Process process, Reader output, Consumer<String> lines)
      throws IOException {
    var last = new ArrayDeque<String>();
    var line = new StringBuilder();
    for (var c = 0; c >= 0; ) {
      c = output.read();
      if (c >= 0 && c != '\n' && c != '\r' && line.append((char) c).length() < LINE_CHARS_MAX) {
        continue;
      }
      var text = COLOUR.matcher(line).replaceAll("").replace('\t', ' ').stripTrailing();
      line.setLength(0);
      if (!text.isEmpty()) {
        lines.accept(text);
        last.add("\n  " + text);
        if (last.size() > LAST_LINES) {
          last.removeFirst();
        }
      }
    }
    var code = process.onExit().join().exitValue();
    if (code != 0) {
      throw new FailureException(
          "%s failed: %s ended with %d%s".formatted(task, name(), code, String.join("", last)));
    }
  }
}
