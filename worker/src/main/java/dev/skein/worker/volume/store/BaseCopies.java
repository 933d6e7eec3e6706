package dev.skein.worker.volume.store;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The old copies from which a first round takes the files that it would otherwise download. A
/// volume is known by its name and by the time of its creation. Calls block.
public interface BaseCopies {
  /// Whether the node has an old copy with one of these names.
  boolean exist(List<String> names) throws IOException;

  /// Moves a spare copy of the volume to a new directory, and returns whether there was one.
  boolean take(String name, long createdMillis, Path into) throws IOException;

  /// Returns the directory of the volume's newest old copy, which must stay as it is, or null.
  @Nullable Path find(String name, long createdMillis) throws IOException;
}
