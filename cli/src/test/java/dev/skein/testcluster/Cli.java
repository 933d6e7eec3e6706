package dev.skein.testcluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.text.CommandWords;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/// The `skein` program, run in this process against one daemon.
public final class Cli {

  /// A home directory that not even root can create, so that a client leaves no files.
  public static final String NO_HOME = "/proc/nonexistent";

  /// Time limit, after which an attached command is interrupted as by `^C`.
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  /// Time limit for the election of a leader on a busy machine.
  private static final Duration ELECTION = Duration.ofSeconds(90);

  private static final long LOOK_AGAIN_NANOS = Duration.ofMillis(200).toNanos();

  /// Refusals that end by themselves.
  private static final List<String> NOT_NOW =
      List.of("The swarm does not have a leader", "This node is joining or starting");

  private final String host;
  private final Map<String, String> environment;

  /// @param host as for `--host`
  public Cli(String host) {
    this(host, NO_HOME);
  }

  /// @param home the user's home directory
  public Cli(String host, String home) {
    this(host, home, Map.of());
  }

  /// @param variables further variables of the client's environment
  public Cli(String host, String home, Map<String, String> variables) {
    this.host = host;
    environment = new HashMap<>(variables);
    environment.putAll(Map.of("SKEIN_HOST", host, "HOME", home, "TZ", "UTC"));
  }

  /// Runs a command.
  public Outcome run(String... words) {
    return run(new ByteArrayOutputStream(), words);
  }

  /// Starts a command that goes on for long.
  ///
  /// @return its output so far
  public Supplier<String> follow(String... words) {
    var out = new ByteArrayOutputStream();
    Thread.ofPlatform().daemon().start(() -> run(out, words));
    return () -> out.toString(UTF_8);
  }

  private Outcome run(ByteArrayOutputStream out, String... words) {
    var err = new ByteArrayOutputStream();
    var begin = System.nanoTime();
    var context =
        new CommandContext(
            new PrintStream(out, true, UTF_8),
            new PrintStream(err, true, UTF_8),
            environment,
            InstantSource.system(),
            System::nanoTime,
            new Patience(begin + PATIENCE.toNanos()),
            false,
            true);
    var code = new Program(context).run(List.of(words));
    var millis = Duration.ofNanos(System.nanoTime() - begin).toMillis();
    return new Outcome(
        "skein -H " + host + " " + String.join(" ", words),
        code,
        out.toString(UTF_8),
        err.toString(UTF_8),
        millis);
  }

  /// The output of a command that must succeed. A command refused for lack of a leader, or by a
  /// manager that is starting, has had no effect, and is repeated.
  public String ok(String... words) {
    var deadline = System.nanoTime() + ELECTION.toNanos();
    while (true) {
      var outcome = run(words);
      if (NOT_NOW.stream().noneMatch(outcome.err()::contains) || System.nanoTime() - deadline > 0) {
        return outcome.ok().text();
      }
      LockSupport.parkNanos(LOOK_AGAIN_NANOS);
    }
  }

  /// The error of a command that must fail.
  public String fails(String... words) {
    return run(words).failed().err().strip();
  }

  /// Interrupts a command that takes too long.
  private record Patience(long deadlineNanos) implements Interrupts {

    @Override
    public void arm(long lastWordsNanos) {
      // Nothing else interrupts here.
    }

    @Override
    public boolean await(long nanos) {
      var left = deadlineNanos - System.nanoTime();
      LockSupport.parkNanos(Math.min(nanos, left));
      return left <= 0;
    }
  }

  /// Splits a command line as a shell does. Each word `?` takes the next value.
  public static String[] words(String line, String... values) {
    var next = List.of(values).iterator();
    return CommandWords.split(line).stream()
        .map(word -> word.equals("?") ? next.next() : word)
        .toArray(String[]::new);
  }
}
