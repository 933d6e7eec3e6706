package dev.skein.worker.route;

import java.io.IOException;
import java.util.Optional;

/// One encrypted record on the node's disk. Calls block, and come one at a time.
public interface EncryptedRecord {
  /// The record; empty if there is none.
  ///
  /// @throws IOException if it is damaged, or its key is lost
  Optional<byte[]> read() throws IOException;

  /// Replaces the record atomically and durably.
  void write(byte[] plain) throws IOException;

  /// Deletes the record, if there is one.
  void delete() throws IOException;
}
