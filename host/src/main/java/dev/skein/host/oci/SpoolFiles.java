package dev.skein.host.oci;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Temporary files in one directory that are closed together. Thread-safe.
public final class SpoolFiles implements Closeable {
  private final Path scratch;
  private final List<SpoolFile> open = new ArrayList<>();
  private boolean closed;

  public SpoolFiles(Path scratch) {
    this.scratch = scratch;
  }

  /// Keeps what `writer` writes.
  public SpoolFile written(SpoolFile.Writer writer) throws IOException {
    var spool = SpoolFile.written(writer, scratch);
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
        // Nobody needs the file's bytes any more.
      }
    }
  }
}
