package dev.skein.chaos.experiment;

import com.google.gson.Gson;
import dev.skein.chaos.experiment.ExperimentRecord.TimelineEntry;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/// The timeline of a run. Each line is written to a file of JSON lines at once, so that it survives
/// a crash. Thread-safe.
public final class ExperimentJournal implements AutoCloseable {

  private static final int LINES_MAX = 20_000;
  private static final Gson GSON = new Gson();

  private final BufferedWriter file;
  private final LongSupplier nanoTime;
  private final long begin;
  private final List<TimelineEntry> lines = new ArrayList<>();
  private final RunDisplay screen;

  /// Begins a timeline now.
  public ExperimentJournal(Path file, RunDisplay screen, LongSupplier nanoTime) throws IOException {
    this.file = Files.newBufferedWriter(file);
    this.screen = screen;
    this.nanoTime = nanoTime;
    this.begin = nanoTime.getAsLong();
  }

  /// Milliseconds since the start.
  public long nowMillis() {
    return millisOf(nanoTime.getAsLong());
  }

  /// Milliseconds from the start to a time of the monotonic clock.
  public long millisOf(long nanos) {
    return Math.floorDiv(nanos - begin, 1_000_000L);
  }

  /// The monotonic clock in nanoseconds.
  public long nanoTime() {
    return nanoTime.getAsLong();
  }

  long beginNanos() {
    return begin;
  }

  /// Adds a line, unless the timeline is full.
  public synchronized void say(String text) {
    if (lines.size() >= LINES_MAX) {
      return;
    }
    var said = new TimelineEntry(nowMillis(), text);
    lines.add(said);
    screen.line("%8s  %s".formatted(TimeFormat.since(said.atMillis()), text));
    try {
      file.write(GSON.toJson(Map.of("atMillis", said.atMillis(), "text", text)));
      file.newLine();
      file.flush();
    } catch (IOException e) {
      throw new UncheckedIOException("the run's timeline can't be written", e);
    }
  }

  /// The lines so far.
  public synchronized List<TimelineEntry> lines() {
    return List.copyOf(lines);
  }

  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
