package dev.skein.ingress.requestlog;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;

/// The lines of the request log. Each is a JSON object in ASCII, without white space between its
/// tokens, and ends with a newline. A last line without one is being written, or was torn by a
/// crash: readers ignore it.
///
/// A request has these fields, in this order (shown on several lines):
///
/// ```json
/// {"time":"2027-01-10T03:00:01.250000Z","client":"203.0.113.9","scheme":"https","method":"GET",
/// "host":"shop.example.com","path":"/cart","status":502,"bytes":16,"duration_ms":1204.031,
/// "route":"shop.example.com","service":"shop_web","stack":"shop","task":"2g23vdzjy0iv",
/// "cause":"closed","detail":"...","user_agent":"curl/8.14.1","request_id":"...",
/// "commit":"3f2a9c1d"}
/// ```
///
/// `time` is when the request finished. `task` is null if no replica was involved, and `commit` if
/// it is unknown. Only gateway errors have `cause` and `detail`. `stack` is null outside stacks,
/// and decides which deployers may read the line.
///
/// A gap says how many requests from `since` to `time` could not be logged:
///
/// ```json
/// {"time":"2027-01-10T03:00:02.000000Z","dropped":1200,"since":"2027-01-10T03:00:01.300000Z"}
/// ```
public final class RequestLogFormat {
  /// Every line begins with this and its time.
  public static final String TIME_PREFIX = "{\"time\":\"";

  /// The length of every time. Times sort as text.
  public static final int TIME_LENGTH = 27;

  /// What follows the time in a gap, and in no other line.
  public static final String GAP_INFIX = "\",\"dropped\":";

  /// No line is longer, with its newline.
  public static final int LINE_BYTES_MAX = 32 << 10;

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSS'Z'").withZone(ZoneOffset.UTC);

  private RequestLogFormat() {}

  /// Formats a time as lines have it.
  public static String time(Instant time) {
    return TIME.format(time);
  }

  /// The line for a gap, with its newline.
  public static String gap(Instant since, Instant until, long dropped) {
    return TIME_PREFIX
        + time(until)
        + GAP_INFIX
        + dropped
        + ",\"since\":\""
        + time(since)
        + "\"}\n";
  }

  static Instant instant(long micros) {
    return Instant.EPOCH.plus(micros, ChronoUnit.MICROS);
  }

  static long micros(Instant time) {
    return time.getEpochSecond() * 1_000_000 + time.getNano() / 1_000;
  }
}
