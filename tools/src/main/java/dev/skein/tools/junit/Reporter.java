package dev.skein.tools.junit;

import dev.skein.tools.junit.Result.Kind;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/// Logs each test as it ends, and turns it into a [Result]. Tests may end on several threads.
final class Reporter implements TestExecutionListener {
  private final PrintStream log;
  private final Predicate<String> maySkip;
  private final Consumer<Result> results;
  private final Map<TestIdentifier, Instant> starts = new HashMap<>();
  private @Nullable TestPlan plan;

  /// @param maySkip whether a test may be skipped for a reason; otherwise it counts as failed
  Reporter(PrintStream log, Predicate<String> maySkip, Consumer<Result> results) {
    this.log = log;
    this.maySkip = maySkip;
    this.results = results;
  }

  @Override
  public synchronized void testPlanExecutionStarted(TestPlan started) {
    plan = started;
  }

  @Override
  public synchronized void executionStarted(TestIdentifier test) {
    starts.put(test, Instant.now());
    if (isClass(test)) {
      log.println("== STARTED " + className(test));
    }
  }

  @Override
  public synchronized void executionSkipped(TestIdentifier test, String reason) {
    skip(test, reason);
  }

  @Override
  public synchronized void executionFinished(TestIdentifier test, TestExecutionResult result) {
    var thrown = result.getThrowable();
    switch (result.getStatus()) {
      case SUCCESSFUL -> {
        if (test.isTest()) {
          report(Kind.PASSED, test, "");
        }
      }
      case ABORTED -> skip(test, thrown.map(Throwable::getMessage).orElse("no reason given"));
      case FAILED -> {
        report(Kind.FAILED, test, thrown.map(Throwable::toString).orElse(""));
        thrown.ifPresent(failure -> failure.printStackTrace(log));
      }
    }
    if (isClass(test)) {
      report(Kind.CLASS_ENDED, test, Long.toString(millis(test)));
    }
  }

  private void skip(TestIdentifier test, String message) {
    var reason = message.replaceFirst("^.*(Assumption failed:|==>) ", "");
    if (maySkip.test(reason)) {
      report(Kind.SKIPPED, test, reason);
    } else {
      report(Kind.FAILED, test, "this run must not skip this: " + reason);
    }
  }

  private void report(Kind kind, TestIdentifier test, String detail) {
    var name = isClass(test) ? "" : test.getLegacyReportingName();
    var result = new Result(kind, className(test), name, detail);
    log.println("== " + result.line().replace('\t', ' ').strip() + " (" + millis(test) + " ms)");
    results.accept(result);
  }

  private long millis(TestIdentifier test) {
    var now = Instant.now();
    return Duration.between(starts.getOrDefault(test, now), now).toMillis();
  }

  private static boolean isClass(TestIdentifier test) {
    return test.getSource().orElse(null) instanceof ClassSource;
  }

  private String className(TestIdentifier test) {
    if (test.getSource().orElse(null) instanceof ClassSource source) {
      return source.getClassName().replaceFirst(".*\\.", "");
    }
    var parent = Objects.requireNonNull(plan).getParent(test);
    return parent.map(this::className).orElse(test.getDisplayName());
  }
}
