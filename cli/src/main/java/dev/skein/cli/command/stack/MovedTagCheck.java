package dev.skein.cli.command.stack;

import dev.skein.proto.v1.StoredImage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/// Finds the tags that have moved away from the digests that a deployment keeps. The lookups run
/// beside the deployment, which never depends on them. Owned by one thread.
final class MovedTagCheck implements AutoCloseable {
  /// Counts from the start, so only a deployment that ends sooner waits for the rest of it.
  private static final int PATIENCE_SECONDS = 2;

  private static final int LOOKUPS_AT_ONCE = 8;

  /// A service that keeps a digest for its tag.
  record Kept(String service, String tag, String digest) {}

  private final List<Kept> kept;
  private final Map<String, CompletableFuture<String>> digests = new LinkedHashMap<>();
  private final CompletableFuture<Boolean> timeout =
      new CompletableFuture<Boolean>().completeOnTimeout(true, PATIENCE_SECONDS, TimeUnit.SECONDS);
  private final ExecutorService threads =
      Executors.newFixedThreadPool(LOOKUPS_AT_ONCE, Thread.ofPlatform().daemon().factory());

  /// Starts the lookups.
  ///
  /// @param lookUp prepares the call that finds a tag's digest; another thread makes the call
  MovedTagCheck(List<Kept> kept, Function<String, Callable<StoredImage>> lookUp) {
    // An image that names its digest follows no tag.
    this.kept = kept.stream().filter(each -> !each.tag().contains("@")).toList();
    for (var tag : this.kept.stream().map(Kept::tag).distinct().toList()) {
      var call = lookUp.apply(tag);
      digests.put(tag, CompletableFuture.supplyAsync(() -> digest(call), threads));
    }
  }

  /// Empty if the lookup fails, which is usual for a cluster that is offline or has no login.
  private static String digest(Callable<StoredImage> call) {
    try {
      return call.call().getDigest();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return "";
    } catch (Exception _) {
      return "";
    }
  }

  /// One warning for each service whose tag has moved, and one for all unanswered lookups.
  List<String> warnings() {
    var all = CompletableFuture.allOf(digests.values().toArray(CompletableFuture<?>[]::new));
    var _ = CompletableFuture.anyOf(all, timeout).join();
    var warnings = new ArrayList<String>();
    var unanswered = new TreeSet<String>();
    for (var each : kept) {
      var answer = Objects.requireNonNull(digests.get(each.tag()));
      if (!answer.isDone()) {
        unanswered.add(each.tag());
      } else if (!answer.join().isEmpty() && !answer.join().equals(each.digest())) {
        warnings.add(
            ("the tag %s has moved to %.19s, but service %s keeps %.19s: to follow the tag, deploy"
                    + " with --pull always, or set pull_policy: always")
                .formatted(each.tag(), answer.join(), each.service(), each.digest()));
      }
    }
    if (!unanswered.isEmpty()) {
      warnings.add(
          "no registry has answered within %d seconds whether these tags have moved: %s"
              .formatted(PATIENCE_SECONDS, String.join(", ", unanswered)));
    }
    return warnings;
  }

  @Override
  public void close() {
    timeout.cancel(false);
    threads.shutdownNow();
  }
}
