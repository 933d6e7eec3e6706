package dev.skein.api.backend;

import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.Diagnosis;
import java.io.IOException;

/// Looks at this node in any state and, from a manager, at all others. Thread-safe. Calls block for
/// a bounded time, whatever hangs.
public interface NodeDiagnostics {
  /// The findings of `skein doctor`.
  Diagnosis diagnose();

  /// Passes on the files of a support bundle, without secrets, on the caller's thread.
  void bundle(Sink sink) throws IOException, InterruptedException;

  /// Takes a bundle's files.
  @FunctionalInterface
  interface Sink {
    void add(BundleFile file) throws IOException, InterruptedException;
  }
}
