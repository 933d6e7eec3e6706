package dev.skein.worker.vm.migrate;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Records the events of one migration: QEMU's, such as `MIGRATION completed` and `BLOCK_JOB_READY
/// mirror-0`, the node's own, and the first failure. Thread-safe.
final class MigrationEvents implements Consumer<JsonObject> {
  private final Set<String> seen = new HashSet<>();
  private @Nullable String failure;
  private Instant stoppedAt = Instant.EPOCH;
  private int passes;

  @Override
  public synchronized void accept(JsonObject event) {
    var name = event.get("event").getAsString();
    var data = event.has("data") ? event.getAsJsonObject("data") : new JsonObject();
    switch (name) {
      case "MIGRATION" -> note(name + " " + data.get("status").getAsString());
      case "MIGRATION_PASS" -> passes++;
      case "BLOCK_JOB_READY", "BLOCK_JOB_COMPLETED" -> {
        if (data.has("error")) {
          fail("a disk can't be copied: " + data.get("error").getAsString());
        }
        note(name + " " + data.get("device").getAsString());
      }
      case "BLOCK_JOB_CANCELLED" -> fail("the copy of a disk was cancelled");
      case "STOP" -> {
        var time = event.getAsJsonObject("timestamp");
        stoppedAt =
            Instant.ofEpochSecond(
                time.get("seconds").getAsLong(), time.get("microseconds").getAsLong() * 1000);
      }
      default -> {}
    }
    notifyAll();
  }

  synchronized void note(String event) {
    seen.add(event);
    notifyAll();
  }

  synchronized void fail(String reason) {
    failure = failure == null ? reason : failure;
    notifyAll();
  }

  synchronized boolean has(String event) {
    return seen.contains(event);
  }

  /// Returns whether the event has happened, after waiting at most until the next event. Throws
  /// after a failure.
  synchronized boolean await(String event, Duration limit)
      throws IOException, InterruptedException {
    if (failure == null && !has(event)) {
      TimeUnit.NANOSECONDS.timedWait(this, limit.toNanos());
    }
    if (failure != null) {
      throw new IOException(failure);
    }
    return has(event);
  }

  synchronized Instant stoppedAt() {
    return stoppedAt;
  }

  /// Returns how often QEMU has begun to send the memory's changed pages.
  synchronized int passes() {
    return passes;
  }
}
