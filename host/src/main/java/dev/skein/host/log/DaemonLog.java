package dev.skein.host.log;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/// Reads the end of a daemon's log, including earlier runs. Calls block.
public final class DaemonLog {
  private static final int BYTES_MAX = 1 << 20;
  private static final int JOURNAL_LINES = 5000;
  private static final int JOURNAL_SECONDS = 5;

  private DaemonLog() {}

  /// The whole lines in a file's last MiB.
  public static String ofFile(Path file) throws IOException {
    try (var in = Files.newInputStream(file)) {
      var skipped = in.skip(Math.max(0, Files.size(file) - BYTES_MAX));
      var text = new String(in.readNBytes(BYTES_MAX), UTF_8);
      return skipped == 0 ? text : text.substring(text.indexOf('\n') + 1);
    }
  }

  /// The last lines of the systemd unit `skein`, 1 MiB at most, without those of its tasks.
  ///
  /// @throws IOException if there is no journal, or this user sees no such lines in it
  public static String ofJournal() throws IOException {
    var process =
        new ProcessBuilder(
                "journalctl",
                "--unit=skein",
                "--identifier=skein",
                "--identifier=systemd",
                "--quiet",
                "--reverse",
                "--output=cat",
                "--lines=" + JOURNAL_LINES)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    CompletableFuture.delayedExecutor(JOURNAL_SECONDS, TimeUnit.SECONDS)
        .execute(process::destroyForcibly);
    try (var in = process.getInputStream()) {
      var text = new String(in.readNBytes(BYTES_MAX - 1), UTF_8);
      var lines = text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
      if (lines.isEmpty()) {
        throw new IOException("the journal shows no lines of the unit skein");
      }
      return String.join("\n", lines.reversed()) + "\n";
    } finally {
      process.destroyForcibly();
    }
  }
}
