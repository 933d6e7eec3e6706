package dev.skein.node.support;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiFunction;

/// Runs work that may hang for ever, such as a write to a frozen disk. Callers share the work that
/// is under way, so each name costs one thread at most. Thread-safe.
final class TimeLimiter<T> {
  private final Map<String, Future<T>> running = new ConcurrentHashMap<>();
  private final Duration limit;
  private final BiFunction<String, String, T> otherwise;

  /// @param otherwise the result of work that fails or is late, from its name and the reason
  TimeLimiter(Duration limit, BiFunction<String, String, T> otherwise) {
    this.limit = limit;
    this.otherwise = otherwise;
  }

  /// Runs all at once, and returns the results in their order within the limit.
  List<T> run(Map<String, Callable<T>> work) {
    var deadline = Deadline.after(limit.toNanos(), TimeUnit.NANOSECONDS);
    var started = new LinkedHashMap<String, Future<T>>();
    work.forEach(
        (name, each) -> started.put(name, running.computeIfAbsent(name, _ -> start(name, each))));
    var results = new ArrayList<T>();
    started.forEach((name, future) -> results.add(await(name, future, deadline)));
    return results;
  }

  private Future<T> start(String name, Callable<T> work) {
    var task =
        new FutureTask<>(() -> {
          try {
            return work.call();
          } finally {
            running.remove(name);
          }
        });
    // A virtual thread in a hanging system call would take a carrier from the whole daemon.
    Thread.ofPlatform().daemon().name("doctor " + name).start(task);
    return task;
  }

  private T await(String name, Future<T> future, Deadline deadline) {
    try {
      return future.get(deadline.timeRemaining(TimeUnit.NANOSECONDS), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException e) {
      return otherwise.apply(name, Findings.reason(e));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return otherwise.apply(name, "interrupted");
    }
  }
}
