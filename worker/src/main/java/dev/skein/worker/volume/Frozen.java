package dev.skein.worker.volume;

import java.io.IOException;

/// Work that runs while the tasks of volumes are frozen. Its [Watch] throws when the freeze has
/// ended, or when the limit of the freeze has passed.
@FunctionalInterface
public interface Frozen {
  void run(Watch watch) throws IOException, InterruptedException;
}
