package dev.skein.ingress.kernel;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.overlay.kernel.Namespace;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An `nft` that keeps running: starting and ending one takes ten times as long as a small change.
/// Not thread-safe.
final class NftSession implements AutoCloseable {
  /// Its line editor reads long lines slowly.
  private static final int LINE_CHARS_MAX = 2_000;

  /// Its line editor remembers every line.
  private static final int LINES_MAX = 1_000;

  private final Namespace host;
  private @Nullable Process process;
  private int lines;

  NftSession(Namespace host) {
    this.host = host;
  }

  /// Applies the commands as one transaction.
  void apply(List<String> commands) throws IOException {
    var line = String.join("; ", commands);
    if (line.length() > LINE_CHARS_MAX) {
      host.nft(String.join("\n", commands));
    } else if (!line.isEmpty()) {
      try {
        send(running(), line);
      } catch (IOException e) {
        close();
        throw e;
      }
    }
  }

  private static void send(Process nft, String line) throws IOException {
    try (var _ = new Watchdog(nft)) {
      // Success prints nothing, so a question that needs no kernel marks the end.
      nft.outputWriter(US_ASCII).append(line).append("\ndescribe tcp dport\n").flush();
      var output = nft.inputReader(US_ASCII);
      for (var answer = output.readLine(); answer != null; answer = output.readLine()) {
        if (answer.contains("Error")) {
          throw new IOException("nft: " + answer);
        }
        if (answer.contains("payload expression")) {
          return;
        }
      }
      throw new IOException("nft ended without an answer");
    }
  }

  private Process running() throws IOException {
    if (process == null || ++lines == LINES_MAX) {
      close();
      var builder =
          new ProcessBuilder(host.command("nft", "--interactive")).redirectErrorStream(true);
      // Keeps our commands out of the administrator's history file.
      builder.environment().put("HOME", "/dev/null");
      process = builder.start();
    }
    return process;
  }

  /// Ends the program; the next change starts another.
  @Override
  public void close() {
    if (process != null) {
      process.destroyForcibly();
      process = null;
      lines = 0;
    }
  }
}
