package dev.skein.cli.resident;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Interrupts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A launcher's request to run its command. The words, the environment and the caller's rights come
/// from `/proc`.
///
/// Until the command sends a change, anything but a success without warnings declines the call.
///
/// @param name the name of the call's pipe
/// @param process the launcher's directory in `/proc`
/// @param wordCount how many of the launcher's last arguments are the command
/// @param terminal whether the launcher prints to a terminal
record ResidentRequest(String name, Path process, int wordCount, boolean terminal) {
  private static final Pattern NAME =
      Pattern.compile("call\\.(\\d{1,9})\\.(\\d{1,9})\\.(true|false)");
  private static final Pattern RIGHT =
      Pattern.compile("^(Uid|Gid|Groups|CapEff|NoNewPrivs|Seccomp):");
  private static final Path SELF = Path.of("/proc/self");
  private static final List<String> DIRECTORY_VARIABLES =
      List.of("HOME", "XDG_RUNTIME_DIR", "XDG_DATA_HOME", "SKEIN_DEV_ROOT");

  /// Reads a pipe's name, `call.PID.WORD_COUNT.TERMINAL`; empty if it is malformed.
  static Optional<ResidentRequest> parse(String name) {
    Matcher parts = NAME.matcher(name);
    return parts.matches()
        ? Optional.of(
            new ResidentRequest(
                name,
                Path.of("/proc", parts.group(1)),
                Integer.parseInt(parts.group(2)),
                Boolean.parseBoolean(parts.group(3))))
        : Optional.empty();
  }

  /// Runs the command if `accepted`, or else declines. Returns whether it answered.
  boolean serve(boolean accepted) {
    boolean answered = false;
    // The audit log names the user who logged in, also behind sudo.
    try (var launcher = new LauncherChannel(name, hasOur("loginuid"))) {
      answered = accepted && hasOurRights() && run(launcher);
    } catch (IOException e) {
      // The caller has stopped waiting, or we may not look at it.
    }
    return answered;
  }

  /// Whether the caller sees the same paths as this process, and has the same rights.
  private boolean hasOurRights() throws IOException {
    for (String view : List.of("ns/mnt", "ns/user", "root")) {
      if (!Files.isSameFile(process.resolve(view), SELF.resolve(view))) {
        return false;
      }
    }
    return rights(process).equals(rights(SELF)) && hasOur("attr/current");
  }

  private static List<String> rights(Path process) throws IOException {
    return Files.readAllLines(process.resolve("status")).stream()
        .filter(RIGHT.asPredicate())
        .toList();
  }

  /// Whether the caller has our AppArmor profile or the like, which a kernel may lack.
  private boolean hasOur(String attribute) {
    return read(SELF.resolve(attribute)).equals(read(process.resolve(attribute)));
  }

  private static String read(Path attribute) {
    try {
      return Files.readString(attribute);
    } catch (IOException e) {
      return "";
    }
  }

  private boolean run(LauncherChannel launcher) throws IOException {
    List<String> line = strings("cmdline");
    List<String> words = line.subList(line.size() - wordCount, line.size());
    Map<String, String> environment = environment();
    // A JVM decodes other words by the caller's locale, and has the caller's working directory.
    if (!US_ASCII.newEncoder().canEncode(String.join("", words))
        || DIRECTORY_VARIABLES.stream()
            .map(variable -> environment.getOrDefault(variable, ""))
            .anyMatch(path -> !path.isEmpty() && !path.startsWith("/"))) {
      return false;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    CommandContext context =
        CommandContext.real(
            new PrintStream(out, false, UTF_8),
            new PrintStream(err, false, UTF_8),
            environment,
            Interrupts.NONE,
            terminal);
    context.shareProcess(launcher);
    int code = new Program(context).run(words);
    if (!context.shareable()) {
      launcher.release();
    }
    String output = out.toString(UTF_8);
    // A shell's variable can't hold a zero byte.
    boolean answers =
        launcher.isCommitted()
            || (code == ExitCode.SUCCESS && err.size() == 0 && !output.contains("\0"));
    if (answers) {
      launcher.answer(code, output, err.toString(UTF_8));
    }
    return answers;
  }

  private Map<String, String> environment() throws IOException {
    Map<String, String> environment = new HashMap<>();
    for (String variable : strings("environ")) {
      int equals = variable.indexOf('=');
      if (equals > 0) {
        environment.putIfAbsent(variable.substring(0, equals), variable.substring(equals + 1));
      }
    }
    return environment;
  }

  /// Reads a file of strings that each end with a zero byte.
  private List<String> strings(String file) throws IOException {
    String[] parts = new String(Files.readAllBytes(process.resolve(file)), UTF_8).split("\0", -1);
    return List.of(parts).subList(0, parts.length - 1);
  }
}
