package dev.skein.cli.resident;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Interrupts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A launcher's request to run its command. The words, the environment and the caller's rights
/// come from `/proc`.
///
/// The answer is a line with a number of bytes, then these bytes: the output and a dot. No bytes
/// decline the call. Only a success without warnings is answered, so messages and exit codes
/// always come from the command's own process.
///
/// @param pipe where the launcher waits for the answer
/// @param process the launcher's directory in `/proc`
/// @param wordCount how many of the launcher's last arguments are the command
/// @param terminal whether the launcher prints to a terminal
record ResidentRequest(Path pipe, Path process, int wordCount, boolean terminal) {
  private static final Pattern NAME = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})\\.(true|false)");
  private static final Pattern RIGHT =
      Pattern.compile("^(Uid|Gid|Groups|CapEff|NoNewPrivs|Seccomp):");
  private static final Path SELF = Path.of("/proc/self");
  private static final String DECLINED = "";

  /// Reads a pipe's name, `PID.WORD_COUNT.TERMINAL`; empty if it is malformed.
  static Optional<ResidentRequest> parse(String name) {
    Matcher parts = NAME.matcher(name);
    return parts.matches()
        ? Optional.of(
            new ResidentRequest(
                Path.of(name),
                Path.of("/proc", parts.group(1)),
                Integer.parseInt(parts.group(2)),
                Boolean.parseBoolean(parts.group(3))))
        : Optional.empty();
  }

  /// Answers or declines.
  ///
  /// @return whether it answered
  boolean serve() {
    String answer = DECLINED;
    try {
      if (hasOurRights()) {
        answer = run();
      }
    } catch (IOException e) {
      // The caller has ended, or we may not look at it.
    } finally {
      send(answer);
    }
    return !answer.equals(DECLINED);
  }

  void decline() {
    send(DECLINED);
  }

  /// Whether the caller sees the same paths as this process, and has the same rights.
  private boolean hasOurRights() throws IOException {
    for (String view : List.of("ns/mnt", "ns/user", "root")) {
      if (!Files.isSameFile(process.resolve(view), SELF.resolve(view))) {
        return false;
      }
    }
    return rights(process).equals(rights(SELF)) && label(process).equals(label(SELF));
  }

  private static List<String> rights(Path process) throws IOException {
    return Files.readAllLines(process.resolve("status")).stream()
        .filter(RIGHT.asPredicate())
        .toList();
  }

  /// The AppArmor profile or SELinux context; empty on a kernel without these.
  private static String label(Path process) {
    try {
      return Files.readString(process.resolve("attr/current"));
    } catch (IOException e) {
      return "";
    }
  }

  private String run() throws IOException {
    List<String> line = strings("cmdline");
    List<String> words = line.subList(line.size() - wordCount, line.size());
    // A JVM decodes other words by the caller's locale.
    if (!US_ASCII.newEncoder().canEncode(String.join("", words))) {
      return DECLINED;
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    CommandContext context =
        CommandContext.real(
            new PrintStream(out, false, UTF_8),
            new PrintStream(err, false, UTF_8),
            environment(),
            Interrupts.NONE,
            terminal);
    context.shareProcess();
    if (new Program(context).run(words) != ExitCode.SUCCESS || err.size() > 0) {
      return DECLINED;
    }
    String output = out.toString(UTF_8);
    // A shell's variable can't hold a zero byte.
    return output.contains("\0") ? DECLINED : output + ".";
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

  private void send(String answer) {
    byte[] bytes = answer.getBytes(UTF_8);
    try (OutputStream out = openPipe()) {
      Files.delete(pipe);
      out.write((bytes.length + "\n").getBytes(US_ASCII));
      out.write(bytes);
    } catch (IOException e) {
      // The caller has stopped waiting.
    }
  }

  private OutputStream openPipe() throws IOException {
    // Without a reader of our own, this would block for ever if the caller has ended.
    try (var _ = FileChannel.open(pipe, READ, WRITE)) {
      return Files.newOutputStream(pipe, WRITE);
    }
  }
}
