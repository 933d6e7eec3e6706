package dev.skein.cli.command.stack;

import dev.skein.model.image.FailedLookup;
import dev.skein.proto.v1.StoredImage;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;

/// The results of looking up several images at once. Each name is in one of the two maps.
record TagLookups(Map<String, StoredImage> found, Map<String, FailedLookup> failed) {
  /// For all lookups together. The daemon limits each one to less.
  private static final Duration LIMIT = Duration.ofSeconds(45);

  private static final Duration QUIET = Duration.ofSeconds(3);
  private static final int AT_ONCE = 8;

  /// @param lookUp prepares the call that finds an image; another thread makes the call
  /// @param progress is told what a slow run waits for
  static TagLookups run(
      Collection<String> names,
      Function<String, Callable<StoredImage>> lookUp,
      Consumer<String> progress)
      throws InterruptedIOException {
    var threads = Executors.newFixedThreadPool(AT_ONCE, Thread.ofPlatform().daemon().factory());
    try {
      var answers = new LinkedHashMap<String, Future<StoredImage>>();
      names.forEach(name -> answers.put(name, threads.submit(lookUp.apply(name))));
      threads.shutdown();
      if (!threads.awaitTermination(QUIET.toMillis(), TimeUnit.MILLISECONDS)) {
        var slow =
            names.stream().filter(name -> !Objects.requireNonNull(answers.get(name)).isDone());
        progress.accept("Waiting for the registries of " + String.join(", ", slow.toList()));
        var _ = threads.awaitTermination(LIMIT.minus(QUIET).toMillis(), TimeUnit.MILLISECONDS);
      }
      var results = new TagLookups(new HashMap<>(), new HashMap<>());
      answers.forEach(results::add);
      return results;
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while looking up images");
    } finally {
      threads.shutdownNow();
    }
  }

  private void add(String name, Future<StoredImage> answer) {
    switch (answer.state()) {
      case SUCCESS -> found.put(name, answer.resultNow());
      case FAILED ->
          failed.put(
              name, new FailedLookup(name, String.valueOf(answer.exceptionNow().getMessage())));
      case RUNNING, CANCELLED ->
          failed.put(
              name,
              new FailedLookup(
                  name, "the registries have taken more than " + LIMIT.toSeconds() + " seconds"));
    }
  }
}
