package dev.skein.worker.volume;

import dev.skein.host.process.Priority;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/// Runs the system's programs for files, which take as long as a volume is large.
final class Tools {
  private Tools() {}

  /// @param failure begins the exception's message; the program's first line follows
  static void run(String failure, List<String> command) throws IOException {
    run(failure, new ProcessBuilder(command));
  }

  static void run(String failure, ProcessBuilder program) throws IOException {
    var process = Priority.start(program.redirectErrorStream(true));
    try (var output = process.inputReader(StandardCharsets.UTF_8)) {
      var complaint = output.lines().reduce((first, _) -> first).orElse("no answer");
      if (process.onExit().join().exitValue() != 0) {
        throw new IOException(failure + ": " + complaint);
      }
    }
  }
}
