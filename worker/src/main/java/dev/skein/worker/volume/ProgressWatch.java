package dev.skein.worker.volume;

import java.io.IOException;

/// Like a [Watch], but also gets the number of bytes that the work has written so far.
@FunctionalInterface
public interface ProgressWatch {
  void tick(long bytes) throws IOException;
}
