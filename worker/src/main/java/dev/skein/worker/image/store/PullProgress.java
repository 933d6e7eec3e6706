package dev.skein.worker.image.store;

import dev.skein.containerd.Descriptor;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/// Tells how far a pull is: `3 of 7 layers, 41 %`. Thread-safe.
final class PullProgress {
  /// The time between two messages, each of which the managers store.
  private static final Duration PERIOD = Duration.ofSeconds(2);

  private final long[] loaded;
  private final long bytes;
  private final InstantSource clock;
  private final Consumer<String> listener;
  private int unpacked;
  private Instant told = Instant.MIN;

  /// @param present how many of the layers the node has already
  PullProgress(
      List<Descriptor> layers, int present, InstantSource clock, Consumer<String> listener) {
    loaded = new long[layers.size()];
    bytes = layers.stream().skip(present).mapToLong(Descriptor::getSize).sum();
    unpacked = present;
    this.clock = clock;
    this.listener = listener;
  }

  /// Notes how many bytes of a layer are here now.
  synchronized void loaded(int layer, long count) {
    loaded[layer] = count;
    tell();
  }

  /// Notes that one more layer is unpacked.
  synchronized void unpacked() {
    unpacked++;
    tell();
  }

  private void tell() {
    var now = clock.instant();
    if (now.isAfter(told.plus(PERIOD))) {
      told = now;
      listener.accept(
          "%d of %d layers, %d %%"
              .formatted(
                  unpacked, loaded.length, Arrays.stream(loaded).sum() * 100 / Math.max(1, bytes)));
    }
  }
}
