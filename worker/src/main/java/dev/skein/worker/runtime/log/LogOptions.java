package dev.skein.worker.runtime.log;

import dev.skein.common.time.Times;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Selects a part of a task's log.
///
/// @param follow whether to wait for more until the task has ended
/// @param tail the number of last existing lines, or -1 for all
/// @param since the earliest time, or null
/// @param until the latest time, or null
/// @param streams the streams to read
/// @param offsets where an earlier reader has stopped; replaces the tail
/// @param unfinishedLines whether a follower gets a line without its end after a short wait
/// @param filter selects the lines of a search, or null. With it, the tail counts only lines that
///   match and lie between the times; without it, the tail is cut first, as in Docker
public record LogOptions(
    boolean follow,
    int tail,
    @Nullable Instant since,
    @Nullable Instant until,
    Set<LogStream> streams,
    Map<LogStream, Long> offsets,
    boolean unfinishedLines,
    @Nullable LineFilter filter) {

  /// All existing lines.
  public static final LogOptions ALL =
      new LogOptions(false, -1, null, null, Set.of(LogStream.values()), Map.of(), false, null);

  /// All lines, until the task has ended.
  public static final LogOptions FOLLOW =
      new LogOptions(true, -1, null, null, ALL.streams, Map.of(), false, null);

  /// Copies the collections. Throws [IllegalArgumentException] for a tail below -1 or no stream.
  public LogOptions {
    streams = Set.copyOf(streams);
    offsets = Map.copyOf(offsets);
    if (tail < -1) {
      throw new IllegalArgumentException("tail is " + tail + "; use -1 for all lines");
    }
    if (streams.isEmpty()) {
      throw new IllegalArgumentException("no log stream chosen: use stdout, stderr or both");
    }
  }

  /// The options that a client asked for.
  public static LogOptions of(dev.skein.proto.v1.LogOptions asked) {
    var streams = EnumSet.noneOf(LogStream.class);
    if (asked.getStdout()) {
      streams.add(LogStream.STDOUT);
    }
    if (asked.getStderr()) {
      streams.add(LogStream.STDERR);
    }
    return new LogOptions(
        asked.getFollow(),
        Math.toIntExact(Math.clamp(asked.getTail(), -1, Integer.MAX_VALUE)),
        asked.hasSince() ? Times.instant(asked.getSince()) : null,
        asked.hasUntil() ? Times.instant(asked.getUntil()) : null,
        streams,
        Map.of(),
        asked.getUnfinishedLines(),
        asked.hasPattern() ? new LineFilter(asked.getPattern()) : null);
  }

  /// These options for these streams only.
  public LogOptions only(LogStream... chosen) {
    return new LogOptions(
        follow, tail, since, until, Set.of(chosen), offsets, unfinishedLines, filter);
  }

  /// These options from where an earlier reader has stopped.
  public LogOptions from(Map<LogStream, Long> stopped) {
    return new LogOptions(follow, tail, since, until, streams, stopped, unfinishedLines, filter);
  }

  /// These options for the existing lines only, with another tail.
  public LogOptions once(int lines) {
    return new LogOptions(false, lines, since, until, streams, offsets, unfinishedLines, filter);
  }

  /// Whether a time is before [#since].
  public boolean isEarly(Instant at) {
    return since != null && at.isBefore(since);
  }

  /// Whether a time is after [#until].
  public boolean isLate(Instant at) {
    return until != null && at.isAfter(until);
  }
}
