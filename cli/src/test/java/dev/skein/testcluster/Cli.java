package dev.skein.testcluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.text.CommandWords;
import dev.skein.common.time.Wait;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/// The `skein` program, run in this process against one daemon.
public final class Cli {

  /// A home directory that not even root can create, so that a client leaves no files.
  public static final String NO_HOME = "/proc/nonexistent";

  /// Time limit, after which an attached command is interrupted as by `^C`.
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  /// Time limit for the election of a leader on a busy machine.
  private static final Duration ELECTION = Duration.ofSeconds(90);

  private static final Duration LOOK_AGAIN = Duration.ofMillis(200);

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
    var outcome = new AtomicReference<Outcome>();
    Wait.upTo(ELECTION)
        .every(LOOK_AGAIN)
        .until(() -> {
          outcome.set(run(words));
          return NOT_NOW.stream().noneMatch(outcome.get().err()::contains);
        });
    return outcome.get().ok().text();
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
      return !Wait.pause(Duration.ofNanos(Math.min(nanos, left))) || left <= 0;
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
