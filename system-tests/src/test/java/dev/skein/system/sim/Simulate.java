package dev.skein.system.sim;

import dev.skein.common.time.RealTime;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.LongStream;

/// Runs simulated clusters on all processors: `simulate --seeds N [--from S]`. Reports its progress
/// and speed, and how to replay each failed seed. Exits with 1 if a seed broke an invariant.
/// `simulate --trace S` runs one seed and prints each change. [SimulateMonths] does the same for
/// `--months N` and `--trace-month S`, and [SimulateCareless] for `--careless`.
@RealTime
public final class Simulate {
  /// Stop after this many failures.
  private static final int FAILURES_MAX = 10;

  private static final int SEEDS_PER_BATCH = 1_000;

  private Simulate() {}

  /// A seed that broke an invariant.
  public record Failure(long seed, String problem) {
    /// The problem, and the command that replays it.
    public String text() {
      return "seed %d: %s%n  replay: ./system-tests/simulate --trace %d"
          .formatted(seed, problem, seed);
    }
  }

  public static void main(String[] args) {
    try (var out =
        new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8)) {
      System.exit(run(args, out));
    }
  }

  private static int run(String[] args, PrintStream out) {
    if (args.length > 0 && args[0].equals("--careless")) {
      return SimulateCareless.run(List.of(args).subList(1, args.length), out);
    }
    long seeds = 100;
    long months = -1;
    long from = 0;
    for (var i = 0; i < args.length; i += 2) {
      var value = i + 1 < args.length ? number(args[i + 1]) : -1;
      switch (args[i]) {
        case "--seeds" -> seeds = value;
        case "--months" -> months = value;
        case "--from" -> from = value;
        case "--trace" -> {
          return trace(value, out);
        }
        case "--trace-month" -> {
          if (value >= 0) {
            return SimulateMonths.ofCheckout().trace(value, out);
          }
        }
        default -> value = -1;
      }
      if (value < 0) {
        out.println(
            "usage: simulate [--seeds N | --months N] [--from S] | --trace S | --trace-month S");
        out.println(SimulateCareless.USAGE);
        return 2;
      }
    }
    if (months >= 0) {
      return SimulateMonths.ofCheckout().run(from, months, out);
    }
    var failures = new ArrayList<Failure>();
    var begun = System.nanoTime();
    var done = 0L;
    while (done < seeds && failures.size() < FAILURES_MAX) {
      var batch = Math.min(SEEDS_PER_BATCH, seeds - done);
      var found = failures(from + done, batch, _ -> {});
      found.forEach(failure -> out.println(failure.text()));
      failures.addAll(found);
      done += batch;
      out.println(progress(done, seeds, System.nanoTime() - begun));
    }
    out.println(
        failures.isEmpty()
            ? "%d seeds from %d: all invariants held".formatted(seeds, from)
            : "%d of %d seeds from %d failed".formatted(failures.size(), done, from));
    return failures.isEmpty() ? 0 : 1;
  }

  static String progress(long done, long seeds, long nanos) {
    var seconds = Math.max(nanos, 1) / 1e9;
    return "%d of %d seeds in %.0f s: %.1f/s".formatted(done, seeds, seconds, done / seconds);
  }

  private static int trace(long seed, PrintStream out) {
    var cluster = new SimulatedCluster(seed);
    cluster.trace(out::println);
    try {
      cluster.run();
      return 0;
    } catch (Violation violation) {
      out.println(violation.getMessage());
      return 1;
    }
  }

  static long number(String text) {
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException notANumber) {
      return -1;
    }
  }

  /// Runs seeds in parallel.
  ///
  /// @param reached is told the cases that migrations and standbys have reached, on any thread
  public static List<Failure> failures(long from, long count, Consumer<String> reached) {
    return LongStream.range(from, from + count)
        .parallel()
        .mapToObj(seed -> failure(seed, reached))
        .flatMap(List::stream)
        .toList();
  }

  private static List<Failure> failure(long seed, Consumer<String> reached) {
    try {
      var cluster = new SimulatedCluster(seed);
      cluster.run();
      cluster.reached().forEach(reached);
      return List.of();
    } catch (RuntimeException problem) {
      return List.of(
          new Failure(
              seed,
              problem instanceof Violation
                  ? String.valueOf(problem.getMessage())
                  : problem + at(problem)));
    }
  }

  static String at(RuntimeException problem) {
    var text = new StringBuilder();
    for (var frame : problem.getStackTrace()) {
      text.append("\n    at ").append(frame);
    }
    return text.toString();
  }
}
