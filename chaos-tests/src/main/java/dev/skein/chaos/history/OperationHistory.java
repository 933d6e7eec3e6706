package dev.skein.chaos.history;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// All operations, notices and state copies of one run, in the order in which they ended.
/// Append-only and thread-safe. Is also written to a file of JSON lines during the run, so that an
/// aborted run can be checked.
public final class OperationHistory implements AutoCloseable {
  /// Maximum number of operations, and also of notices and of copies.
  public static final int RECORDS_MAX = 2_000_000;

  private final Writer file;
  // Guarded by this.
  private final List<RecordedOperation> operations = new ArrayList<>();
  private final List<WatchEvent> notices = new ArrayList<>();
  private final List<StateCopy> copies = new ArrayList<>();

  /// A history that is also written to `file`, and closes it.
  public OperationHistory(Writer file) {
    this.file = file;
  }

  /// A history that is also written to a file, which is created or replaced.
  public static OperationHistory to(Path file) throws IOException {
    return new OperationHistory(Files.newBufferedWriter(file));
  }

  /// Adds a finished operation.
  public synchronized void add(RecordedOperation operation) {
    append(operations, operation, HistoryLine.of(operation));
  }

  /// Adds a watcher's notice.
  public synchronized void add(WatchEvent notice) {
    append(notices, notice, HistoryLine.of(notice));
  }

  /// Adds a manager's own copy of the state.
  public synchronized void add(StateCopy copy) {
    append(copies, copy, HistoryLine.of(copy));
  }

  private <T> void append(List<T> records, T record, String line) {
    if (records.size() >= RECORDS_MAX) {
      throw new IllegalStateException(
          "the history has its limit of " + RECORDS_MAX + " records: make shorter runs");
    }
    records.add(record);
    try {
      file.write(line + "\n");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// The operations so far.
  public synchronized List<RecordedOperation> operations() {
    return List.copyOf(operations);
  }

  /// The notices so far, in the order in which each watcher received them.
  public synchronized List<WatchEvent> notices() {
    return List.copyOf(notices);
  }

  /// The managers' state copies so far.
  public synchronized List<StateCopy> copies() {
    return List.copyOf(copies);
  }

  /// Closes the file.
  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
