package dev.skein.system.sim;

import dev.skein.common.time.RealTime;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;

/// Runs the seeds of `simulate --careless`, and prints one line for each that fails.
@RealTime
final class SimulateCareless {
  static final String USAGE =
      "usage: simulate --careless [--seeds N] [[--from S] [--parallel] | --trace S]";

  private SimulateCareless() {}

  /// Returns the exit status.
  static int run(List<String> args, PrintStream out) {
    var words = new ArrayList<>(args);
    var isParallel = words.remove("--parallel");
    var options = new HashMap<String, Long>();
    for (var i = 0; i < words.size(); i += 2) {
      var value = i + 1 < words.size() ? Simulate.number(words.get(i + 1)) : -1;
      if (value < 0 || !Set.of("--seeds", "--from", "--trace").contains(words.get(i))) {
        out.println(USAGE);
        return 2;
      }
      options.put(words.get(i), value);
    }
    var traced = options.get("--trace");
    if (traced != null) {
      var seeds = LongStream.range(traced, traced + options.getOrDefault("--seeds", 1L));
      return seeds.mapToInt(seed -> trace(seed, out)).max().orElse(0);
    }
    long from = options.getOrDefault("--from", 0L);
    long count = options.getOrDefault("--seeds", 100L);
    var begun = System.nanoTime();
    var seeds = LongStream.range(from, from + count);
    var failed =
        (isParallel ? seeds.parallel() : seeds)
            .mapToObj(seed -> findFailure(seed, new CarelessRun(seed)))
            .flatMap(Optional::stream)
            .peek(out::println)
            .toList()
            .size();
    out.println(Simulate.progress(count, count, System.nanoTime() - begun));
    out.println(
        failed == 0
            ? "%d seeds from %d: all invariants held".formatted(count, from)
            : "%d of %d seeds from %d failed; replay: ./system-tests/simulate --careless --trace SEED"
                .formatted(failed, count, from));
    return failed == 0 ? 0 : 1;
  }

  /// Runs a seed, and returns the cause of its failure in one line.
  static Optional<String> findFailure(long seed, CarelessRun run) {
    try {
      run.run();
      return Optional.empty();
    } catch (RuntimeException failure) {
      var cause = failure instanceof Violation ? failure.getMessage() : failure.toString();
      return Optional.of("seed %d: %s".formatted(seed, cause).replace('\n', ' '));
    }
  }

  private static int trace(long seed, PrintStream out) {
    var run = new CarelessRun(seed);
    run.cluster().trace(out::println);
    out.println("seed " + seed);
    try {
      run.run();
      return 0;
    } catch (Violation violation) {
      out.printf("seed %d: %s%n", seed, violation.getMessage());
      return 1;
    }
  }
}
