package dev.skein.testcluster;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;

/// Waits, with a time limit, for conditions that become true by themselves.
public final class Await {

  private static final long PAUSE_MIN_NANOS = Duration.ofMillis(50).toNanos();
  private static final long PAUSE_MAX_NANOS = Duration.ofMillis(300).toNanos();

  /// The pause is this part of the time waited so far: each attempt costs the daemons processor
  /// time, which they need to make the condition true.
  private static final int PAUSES_PER_WAIT = 4;

  /// The usual time limit: enough for a cluster on a busy machine.
  public static final Duration SOON = Duration.ofMinutes(2);

  private Await() {}

  /// Repeats `step` until it passes, within [#SOON].
  public static void soon(String what, Step step) throws Exception {
    until(what, SOON, step);
  }

  /// Repeats `step` until it throws no [AssertionError] and no [IOException].
  ///
  /// @param what describes the condition in the failure
  /// @param within time limit, after which the last error is thrown
  public static void until(String what, Duration within, Step step) throws Exception {
    value(
        what,
        within,
        () -> {
          step.check();
          return Optional.of(true);
        });
  }

  /// Repeats `step` until it returns a value.
  ///
  /// @param step throws [AssertionError] or [IOException], or returns empty while there is no value
  public static <T> T value(String what, Duration within, Callable<Optional<T>> step)
      throws Exception {
    var begin = System.nanoTime();
    var deadline = begin + within.toNanos();
    while (true) {
      AssertionError missing;
      try {
        var found = step.call();
        if (found.isPresent()) {
          return found.get();
        }
        missing = new AssertionError("it is not there");
      } catch (AssertionError e) {
        missing = e;
      } catch (IOException e) {
        // For example from a daemon that knows no leader yet.
        missing = new AssertionError(e.toString(), e);
      }
      if (System.nanoTime() - deadline > 0) {
        throw new AssertionError(
            "not within " + within + ": " + what + ": " + message(missing), missing);
      }
      var waited = System.nanoTime() - begin;
      LockSupport.parkNanos(Math.clamp(waited / PAUSES_PER_WAIT, PAUSE_MIN_NANOS, PAUSE_MAX_NANOS));
    }
  }

  private static String message(AssertionError error) {
    return String.valueOf(error.getMessage()).strip();
  }

  /// One attempt.
  @FunctionalInterface
  public interface Step {
    void check() throws Exception;
  }
}
