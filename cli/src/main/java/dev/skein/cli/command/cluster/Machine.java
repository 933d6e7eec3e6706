package dev.skein.cli.command.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.SshChannel;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Terminal;
import dev.skein.cli.framework.UsageException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;

/// A machine that the user's ssh reaches, and that runs `machine.sh`. One thread at a time uses it.
final class Machine {
  /// The limit of a step that only looks.
  static final Duration BRIEF = Duration.ofMinutes(3);

  /// Founding and joining take minutes on the slowest machines.
  private static final int ANSWER_SECONDS = 300;

  private static final int PASSWORD_ATTEMPTS = 3;

  /// A command that runs others asks for each machine's password once.
  private static final Map<DaemonAddress.Ssh, String> PASSWORDS = new ConcurrentHashMap<>();

  private final DaemonAddress.Ssh address;
  private final Map<String, String> login = new HashMap<>();
  private String sudo = "";
  private String password = "";

  Machine(DaemonAddress.Ssh address) {
    this.address = address;
  }

  /// Reads `[USER@]HOST[:PORT]`, also after `ssh://`. An IPv6 address needs brackets only for a
  /// port.
  static Machine parse(String text) {
    var rest = text.replaceFirst("^ssh://", "");
    var bracketed = rest.replaceFirst("(^|@)([0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*)$", "$1[$2]");
    var address =
        (DaemonAddress.Ssh) UsageException.unless(() -> DaemonAddress.parse("ssh://" + bracketed));
    if (!address.socket().isEmpty()) {
      throw new UsageException("invalid machine \"" + text + "\": use [USER@]HOST[:PORT]");
    }
    return new Machine(address);
  }

  DaemonAddress.Ssh address() {
    return address;
  }

  /// As the user has written it.
  String name() {
    return address.toString().substring("ssh://".length());
  }

  /// A new client of its daemon; the caller closes it.
  EngineClient client() {
    return new EngineClient(address, null, ANSWER_SECONDS);
  }

  /// Logs in, and finds the way to root. Both may ask the user.
  ///
  /// @param previous the machine before, whose password for sudo the user may choose again
  void logIn(CommandContext context, Machine previous) throws IOException {
    // ssh would end a login that has no session while other machines are busy.
    var _ = SshChannel.run(address, "cat");
    try (var run = start(BRIEF, "login")) {
      login.putAll(run.finish(ScriptRun.Listener.NONE));
    }
    switch (login.getOrDefault("sudo", "")) {
      case "free" -> sudo = "sudo -n ";
      case "password" -> {
        var known = PASSWORDS.get(address);
        password = known != null ? known : findPassword(context, previous.password);
        PASSWORDS.put(address, password);
        sudo = "sudo -kS -p '' ";
      }
      default -> {}
    }
  }

  private String findPassword(CommandContext context, String previous) throws IOException {
    for (int attempt = 1; ; attempt++) {
      var typed = askPassword(context, previous.isEmpty() ? "" : " (Enter for the previous one)");
      var tried = typed.isEmpty() ? previous : typed;
      try (var run = start(BRIEF, "password")) {
        run.send(tried);
        var _ = run.finish(ScriptRun.Listener.NONE);
        return tried;
      } catch (FailureException refused) {
        if (attempt == PASSWORD_ATTEMPTS) {
          throw refused;
        }
        context.printError("sudo has refused that.");
      }
    }
  }

  private String askPassword(CommandContext context, String hint) throws IOException {
    try (var terminal = Terminal.withoutEcho()) {
      if (terminal != null) {
        context.err().print("Password for sudo on " + name() + hint + ": ");
        context.err().flush();
        var typed = new BufferedReader(new InputStreamReader(System.in, UTF_8)).readLine();
        if (typed != null) {
          return typed;
        }
      }
    }
    throw new FailureException(
        "sudo needs a password, and there is no terminal to ask for it: use a terminal, log in as"
            + " root, or allow this user sudo without a password");
  }

  /// Looks at the machine, and changes nothing.
  ///
  /// @param chosen the address that the user has given it; may be empty
  MachineFacts facts(CommandContext context, String chosen) throws IOException {
    var report = new HashMap<>(login);
    report.put("chosen", chosen);
    try (var run = start(BRIEF, "facts", Long.toString(context.now().getEpochSecond()))) {
      var warnings = new StringJoiner("\n");
      report.putAll(run.finish(ScriptRun.Listener.of("warning", warnings::add)));
      report.put("warning", warnings.toString());
    }
    try {
      report.put("dialed", InetAddress.getByName(SshChannel.hostName(address)).getHostAddress());
    } catch (UnknownHostException e) {
      // Only a jump host knows the name.
    }
    return new MachineFacts(name(), report);
  }

  /// Runs a function of the script that needs no input, and returns the last value of each key.
  Map<String, String> run(String... arguments) throws IOException {
    try (var run = start(BRIEF, arguments)) {
      return run.finish(ScriptRun.Listener.NONE);
    }
  }

  /// Starts a function of the script, as root after [#logIn]. Blocks until the loader runs.
  ///
  /// @param arguments begin with the function's name, and have no quotes
  ScriptRun start(Duration limit, String... arguments) throws IOException {
    return startScript(ScriptRun.encoded("machine.sh"), limit, arguments);
  }

  boolean hasFreeSudo() {
    return !sudo.isEmpty() && password.isEmpty();
  }

  /// As [#start], with another script, in Base64.
  ScriptRun startScript(String script, Duration limit, String... arguments) throws IOException {
    var words = "'" + ScriptRun.LOADER + "' skein '" + String.join("' '", arguments) + "'";
    var process = SshChannel.run(address, sudo + "sh -c " + words);
    return new ScriptRun(process, script, arguments[0], limit, password);
  }
}
