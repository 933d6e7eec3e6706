package dev.skein.cli.command.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.SshChannel;
import dev.skein.cli.framework.FailureException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/// One run of a script such as `machine.sh`, which reports in lines of a key and a value. One
/// thread owns it.
public final class ScriptRun implements AutoCloseable {
  /// Takes the script from standard input, and leaves the rest of the input to it. It skips a
  /// password that sudo has not asked for. Every login shell passes it on in single quotes.
  static final String LOADER =
      "echo; echo \"skein> loader\"; until [ \"$l\" = script ]; do read -r l || exit; done;"
          + " read -r l; eval \"$(echo \"$l\" | base64 -d)\"";

  private static final String MARK = "skein> ";

  private final Process process;
  private final BufferedReader output;
  private final String verb;
  private final Duration limit;
  private final CompletableFuture<Boolean> timedOut = new CompletableFuture<>();
  private String complaint = "the connection ended";

  /// Hears each line of the report as it arrives.
  public interface Listener {
    Listener NONE = (_, _) -> {};

    void hear(String key, String value) throws IOException;

    /// Hears every value of one key.
    static Listener of(String wanted, Consumer<String> values) {
      return (key, value) -> {
        if (key.equals(wanted)) {
          values.accept(value);
        }
      };
    }

    default Listener and(Listener other) {
      return (key, value) -> {
        hear(key, value);
        other.hear(key, value);
      };
    }
  }

  /// @param process runs [#LOADER], with its errors in its output; it is ended at the limit
  /// @param script in Base64
  /// @param password for sudo; may be empty
  ScriptRun(Process process, String script, String verb, Duration limit, String password)
      throws IOException {
    this.process = process;
    this.verb = verb;
    this.limit = limit;
    output = process.inputReader(UTF_8);
    var _ =
        timedOut
            .completeOnTimeout(true, limit.toSeconds(), TimeUnit.SECONDS)
            .thenRun(process::destroy);
    send(password);
    // sudo-rs swallows what arrives together with the password.
    var _ = readUntil("loader", Listener.NONE);
    send("script\n" + script);
  }

  /// Returns a resource of this package in Base64.
  static String encoded(String resource) throws IOException {
    try (InputStream in = Objects.requireNonNull(ScriptRun.class.getResourceAsStream(resource))) {
      return Base64.getEncoder().encodeToString(in.readAllBytes());
    }
  }

  void send(String line) {
    var _ = send((line + "\n").getBytes(UTF_8));
  }

  /// Returns false if the script has ended; its output says why.
  boolean send(byte[] bytes) {
    try {
      process.getOutputStream().write(bytes);
      process.getOutputStream().flush();
      return true;
    } catch (IOException ended) {
      return false;
    }
  }

  /// Ends the input, and reads the rest of the report.
  public Map<String, String> finish(Listener listener) throws IOException {
    try {
      process.getOutputStream().close();
    } catch (IOException ended) {
      // The output says why.
    }
    return readUntil("done", listener);
  }

  /// Reads up to and including a key, and returns the last value of each key.
  ///
  /// @throws FailureException if the script fails or ends before that
  public Map<String, String> readUntil(String last, Listener listener) throws IOException {
    var report = new HashMap<String, String>();
    while (!report.containsKey(last)) {
      var line = nextLine();
      if (line.startsWith(MARK)) {
        var parts = line.substring(MARK.length()).split(" ", 2);
        var value = parts.length == 2 ? parts[1].strip() : "";
        if (parts[0].equals("error")) {
          throw new FailureException(value);
        }
        report.put(parts[0], value);
        listener.hear(parts[0], value);
        complaint = "the connection ended";
      } else if (!line.isBlank()) {
        complaint = line;
      }
    }
    return report;
  }

  /// Ends the report. The script must have awaited a line since its last one, and the process's
  /// streams are then the caller's.
  public Process handOver() {
    send("");
    return process;
  }

  /// Waits for the script's end, at most until the limit.
  public int exitCode() {
    var code = process.onExit().join().exitValue();
    SshChannel.stopIfDying();
    return code;
  }

  private String nextLine() throws FailureException {
    try {
      var line = output.readLine();
      if (line != null) {
        return line;
      }
    } catch (IOException closed) {
      // As at the end of the output.
    }
    SshChannel.stopIfDying();
    var cause = timedOut.getNow(false) ? "it took over " + limit.toMinutes() + " min" : complaint;
    throw new FailureException("the step \"" + verb + "\" failed: " + cause);
  }

  @Override
  public void close() {
    timedOut.complete(false);
  }
}
