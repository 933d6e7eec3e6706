package dev.skein.api.endpoint.image;

import dev.skein.model.image.FailedLookup;
import dev.skein.model.image.ImageName;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/// The lookups that have just failed on this daemon. Docker's client sends a tag without a digest
/// both after such a failure and with `--no-resolve-image`, and only this tells the two apart.
/// Thread-safe.
public final class RecentLookupFailures {
  /// A client sends its update directly after the lookup.
  private static final Duration LIFETIME = Duration.ofSeconds(10);

  private static final int ENTRIES_MAX = 1_000;

  private record Entry(ImageName name, FailedLookup failure, Instant expires) {}

  private final InstantSource clock;
  private final Deque<Entry> entries = new ArrayDeque<>();

  public RecentLookupFailures(InstantSource clock) {
    this.clock = clock;
  }

  synchronized void add(String image, String reason) {
    if (ImageName.isValid(image)) {
      if (entries.size() == ENTRIES_MAX) {
        entries.removeFirst();
      }
      var expires = clock.instant().plus(LIFETIME);
      entries.add(new Entry(ImageName.parse(image), new FailedLookup(image, reason), expires));
    }
  }

  /// Removes and returns one failure of this image, because each update has its own lookup. Returns
  /// null if there is none.
  public synchronized @Nullable FailedLookup take(String image) {
    var now = clock.instant();
    entries.removeIf(entry -> entry.expires.isBefore(now));
    if (!ImageName.isValid(image)) {
      return null;
    }
    var name = ImageName.parse(image);
    for (var each = entries.iterator(); each.hasNext(); ) {
      var entry = each.next();
      if (entry.name.equals(name)) {
        each.remove();
        return entry.failure;
      }
    }
    return null;
  }
}
