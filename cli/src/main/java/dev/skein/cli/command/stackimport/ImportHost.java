package dev.skein.cli.command.stackimport;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.cluster.RootShell;
import dev.skein.cli.command.cluster.ScriptRun;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/// A machine that runs `import.sh`: one of Docker's, the node, or both.
final class ImportHost {
  /// The limit of a step that copies nothing. Measuring a large volume takes long.
  static final Duration STEP_LIMIT = Duration.ofMinutes(30);

  /// The limit of a copy. One that moves no data ends much sooner.
  static final Duration COPY_LIMIT = Duration.ofDays(7);

  private static final int DOCKER_SECONDS = 600;

  private final DaemonAddress address;
  private final RootShell shell;
  private final String preamble;
  private final Map<String, String> facts = new HashMap<>();
  private final Map<String, Map<String, String>> described = new HashMap<>();

  /// @param address ssh's, or the socket of this machine's daemon
  /// @param name the import's, which names its directory
  ImportHost(DaemonAddress address, RootShell shell, String name) throws IOException {
    this.address = address;
    this.shell = shell;
    var socket =
        address instanceof DaemonAddress.Ssh ssh
            ? ssh.socket()
            : address.toString().substring("unix://".length());
    preamble =
        "name=%s\nblocks=%s\nexport SKEIN_HOST=%s\n"
            .formatted(
                quoted(name),
                quoted(resource("blocks.pl")),
                quoted("unix://" + (socket.isEmpty() ? "/run/skein/skein.sock" : socket)));
    refresh();
  }

  void refresh() throws IOException {
    facts.clear();
    facts.putAll(ask("facts"));
  }

  DaemonAddress address() {
    return address;
  }

  /// Returns "" for what the function `facts` has not told.
  String fact(String key) {
    return facts.getOrDefault(key, "");
  }

  String name() {
    return fact("hostname");
  }

  boolean isSameAs(ImportHost other) {
    return fact("boot").equals(other.fact("boot"));
  }

  /// A new client of its Docker; the caller closes it.
  EngineClient docker() {
    var ssh = (DaemonAddress.Ssh) address;
    var program = shell.hasFreeSudo() ? "sudo -n docker" : "docker";
    return new EngineClient(
        new DaemonAddress.Ssh(ssh.user(), ssh.host(), ssh.port(), "", program, true),
        null,
        DOCKER_SECONDS);
  }

  /// Returns the kind and the size of a path, as they were at the first call.
  Map<String, String> describe(String path) throws IOException {
    var known = described.get(path);
    if (known == null) {
      known = ask("describe", path);
      described.put(path, known);
    }
    return known;
  }

  static long number(Map<String, String> report, String key) {
    var text = report.getOrDefault(key, "");
    return text.matches("[0-9]{1,18}") ? Long.parseLong(text) : 0;
  }

  Map<String, String> ask(String... words) throws IOException {
    return ask(STEP_LIMIT, ScriptRun.Listener.NONE, List.of(words));
  }

  Map<String, String> ask(Duration limit, ScriptRun.Listener listener, List<String> words)
      throws IOException {
    try (var run = start(limit, words)) {
      return run.finish(listener);
    } catch (FailureException e) {
      throw new FailureException((name().isEmpty() ? address : name()) + ": " + e.getMessage());
    }
  }

  ScriptRun start(Duration limit, List<String> words) throws IOException {
    var text = preamble + "set -- " + line(words) + "\n" + resource("import.sh");
    return shell.start(words.getFirst(), text, limit);
  }

  private static String resource(String name) throws IOException {
    try (var text = Objects.requireNonNull(ImportHost.class.getResourceAsStream(name))) {
      return new String(text.readAllBytes(), UTF_8);
    }
  }

  /// Takes what a function writes after it has called `raw`.
  interface Download {
    void read(InputStream data) throws IOException;
  }

  void download(Download download, String... words) throws IOException {
    try (var run = start(COPY_LIMIT, List.of(words))) {
      var _ = run.readUntil("ready", ScriptRun.Listener.NONE);
      var process = run.handOver();
      download.read(process.getInputStream());
      if (run.exitCode() != 0) {
        throw new FailureException(
            "%s: %s could not be read: %s".formatted(name(), words[1], errors()));
      }
    }
  }

  /// Why the last copy has failed on this machine.
  String errors() throws IOException {
    return ask("errors").getOrDefault("errors", "");
  }

  /// The words as a shell reads them back.
  static String line(List<String> words) {
    return words.stream().map(ImportHost::quoted).collect(Collectors.joining(" "));
  }

  private static String quoted(String word) {
    return word.matches("[\\w./:=,@+-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
  }
}
