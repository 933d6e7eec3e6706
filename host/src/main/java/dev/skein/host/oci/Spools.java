package dev.skein.host.oci;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Temporary files in one directory that are closed together. Thread-safe.
public final class Spools implements Closeable {
  private final Path scratch;
  private final List<Spool> open = new ArrayList<>();
  private boolean closed;

  public Spools(Path scratch) {
    this.scratch = scratch;
  }

  /// Keeps what `writer` writes.
  public Spool written(Spool.Writer writer) throws IOException {
    var spool = Spool.written(writer, scratch);
    synchronized (this) {
      open.add(spool);
      if (closed) {
        close();
      }
    }
    return spool;
  }

  @Override
  public synchronized void close() {
    closed = true;
    for (var spool : open) {
      try {
        spool.close();
      } catch (IOException _) {
        // Nobody needs its bytes any more.
      }
    }
  }
}
