package dev.skein.state;

import java.io.IOException;
import java.io.OutputStream;

/// An immutable state that another thread writes while the state machine continues.
@FunctionalInterface
public interface StateSnapshot {
  /// Writes the state. The stream is buffered and sealed, and closed by the caller.
  void writeTo(OutputStream out) throws IOException;
}
