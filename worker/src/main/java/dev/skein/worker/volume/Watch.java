package dev.skein.worker.volume;

import java.io.IOException;

/// A callback that long work calls regularly. It ends the work by throwing, for example when a
/// freeze has ended or a time limit has passed.
@FunctionalInterface
public interface Watch {
  void tick() throws IOException;
}
