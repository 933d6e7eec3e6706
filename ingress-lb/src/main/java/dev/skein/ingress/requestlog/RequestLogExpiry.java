package dev.skein.ingress.requestlog;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes old requests, which have the addresses of clients. The daemon does this, because no
/// proxy runs once the last route is gone.
public final class RequestLogExpiry {
  /// How often to call [#run].
  public static final Duration PERIOD = Duration.ofMinutes(10);

  private static final Logger LOG = LoggerFactory.getLogger(RequestLogExpiry.class);

  private RequestLogExpiry() {}

  /// Whether a segment whose lines are not newer than `last` is due for deletion.
  public static boolean isExpired(Instant last, Instant now) {
    return last.isBefore(now.minus(RequestLogLimits.AGE_MAX));
  }

  /// Deletes the expired segments, and the directories that have none. Logs failures.
  public static void run(RequestLogFiles files, Instant now) {
    try {
      for (var serviceId : files.serviceIds()) {
        expire(files, serviceId, now);
      }
    } catch (IOException e) {
      LOG.warn("old requests can't be deleted from {}: {}", files.directory(), e.toString());
    }
  }

  private static void expire(RequestLogFiles files, String serviceId, Instant now)
      throws IOException {
    var directory = files.directory().resolve(serviceId);
    // A proxy may be about to create a segment in a new directory.
    var changed = Files.getLastModifiedTime(directory, NOFOLLOW_LINKS).toInstant();
    for (var segment : files.segments(serviceId)) {
      if (isExpired(segment.last(), now)) {
        Files.deleteIfExists(segment.path());
      }
    }
    var evicted = files.evictedUntil(serviceId);
    if (evicted != null && isExpired(evicted, now)) {
      Files.deleteIfExists(files.evictionMarker(serviceId));
    }
    try {
      if (changed.plus(PERIOD).isBefore(now)) {
        Files.delete(directory);
      }
    } catch (DirectoryNotEmptyException e) {
      LOG.trace("{} still has segments", directory, e);
    }
  }
}
