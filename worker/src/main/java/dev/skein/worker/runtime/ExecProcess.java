package dev.skein.worker.runtime;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.TerminalSize;
import java.io.Closeable;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A command that a user runs in a task, with its streams. Thread-safe; calls block.
public interface ExecProcess extends Closeable {
  /// The variable that marks a command's processes with its id.
  String MARK = "SKEIN_EXEC";

  /// A stream that a command writes.
  @FunctionalInterface
  interface Output {
    /// The next bytes, which may be none; null at the end.
    @Nullable ByteString read() throws IOException, InterruptedException;
  }

  /// A process of this node.
  interface Piped extends ExecProcess {
    /// The daemon's ends of its streams.
    Stdio stdio();

    @Override
    default List<Output> outputs() {
      return stdio().outputs().stream().<Output>map(pipe -> pipe::read).toList();
    }

    @Override
    default void write(ByteString bytes) throws IOException, InterruptedException {
      stdio().input().write(bytes);
    }
  }

  /// Standard output, then standard error unless it has a terminal.
  List<Output> outputs();

  /// Blocks until it has room for this input.
  void write(ByteString bytes) throws IOException, InterruptedException;

  /// Lets it read the end of its input.
  void endInput() throws IOException;

  /// Sets the size of its terminal.
  void resize(TerminalSize size) throws IOException;

  /// Waits for its exit code.
  int await() throws IOException, InterruptedException;

  /// Kills it with all that it started, unless it has ended.
  void kill() throws IOException;

  /// Kills it and frees its streams.
  @Override
  void close() throws IOException;

  /// The variables that a command gets besides its task's. Names without a value say nothing.
  static Map<String, String> environment(boolean terminal, List<String> assignments) {
    var variables = new LinkedHashMap<String, String>();
    if (terminal) {
      variables.put("TERM", "xterm");
    }
    for (var assignment : assignments) {
      var parts = assignment.split("=", 2);
      if (parts[0].isEmpty() || assignment.indexOf(0) >= 0) {
        throw new IllegalArgumentException("invalid environment variable: expected NAME=value");
      } else if (parts.length == 2) {
        variables.put(parts[0], parts[1]);
      }
    }
    return variables;
  }
}
