package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;

/// Runs a parser within a bound on time and memory. It measures the thread's processor time and
/// allocated bytes, which don't grow when the machine is busy.
final class Bounded {
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private static final long CPU_MILLIS_MAX = 10_000;

  /// Includes garbage. A template that uses up its budget of steps stays below it.
  private static final long ALLOCATED_BYTES_MAX = 2L << 30;

  private Bounded() {}

  /// The parser's value, or nothing if the parser refused the input with a message.
  ///
  /// @param refusals the parser's own errors. Subclasses don't count: a [NumberFormatException] is
  ///   an [IllegalArgumentException] that explains nothing.
  static <T> Optional<T> parse(Callable<T> parser, Class<?>... refusals) {
    long startMillis = cpuMillis();
    long startBytes = THREADS.getCurrentThreadAllocatedBytes();
    Optional<T> value;
    try {
      value = Optional.of(parser.call());
    } catch (Exception | StackOverflowError e) {
      if (!List.of(refusals).contains(e.getClass())) {
        throw new AssertionError("not an error of the parser's own", e);
      }
      assertThat(e.getMessage()).isNotBlank();
      value = Optional.empty();
    }
    assertThat(THREADS.getCurrentThreadAllocatedBytes() - startBytes)
        .as("allocated bytes")
        .isLessThan(ALLOCATED_BYTES_MAX);
    checkTime(startMillis);
    return value;
  }

  static long cpuMillis() {
    return THREADS.getCurrentThreadCpuTime() / 1_000_000;
  }

  /// Fails if the thread has worked too long since it read [#cpuMillis].
  static void checkTime(long startMillis) {
    assertThat(cpuMillis() - startMillis).as("processor time in ms").isLessThan(CPU_MILLIS_MAX);
  }
}
