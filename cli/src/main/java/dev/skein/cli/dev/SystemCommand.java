package dev.skein.cli.dev;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.util.List;

/// Runs a system program (`ip`, `nft`, `mount`, …) and waits for it to end. No shell interprets the
/// arguments.
public final class SystemCommand {

  private SystemCommand() {}

  /// A program's output, stripped of surrounding blanks.
  ///
  /// @throws IOException if it fails (with its message) or does not end
  public static String run(String... words) throws IOException {
    return run(List.of(words));
  }

  /// As [#run(String...)].
  public static String run(List<String> words) throws IOException {
    return Programs.run(String.join(" ", words), words, "").strip();
  }

  /// Whether a program succeeds.
  public static boolean succeeds(String... words) {
    try {
      run(words);
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
