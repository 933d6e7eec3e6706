package dev.skein.state;

import java.io.IOException;

/// A snapshot that cannot be loaded; the manager then refuses to serve.
public final class SnapshotException extends IOException {
  public SnapshotException(String message) {
    super(message);
  }
}
