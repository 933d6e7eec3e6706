package dev.skein.manager.backup;

import dev.skein.state.Backup;
import java.io.IOException;

/// Writes a state and its images to a repository. A manager's node does that, because it has restic
/// and the way to the images.
@FunctionalInterface
public interface RepositoryWriter {
  /// Why a backup was made, which decides how long it stays.
  enum Kind {
    /// The latest ones stay, as many as the swarm's settings say.
    SCHEDULED,
    /// It follows a change, and stays until there is a newer backup.
    CHANGE,
    /// It stays until a user removes it.
    MANUAL,
    /// It was to be one of the first two, but lacks an image. Only the latest one stays.
    INCOMPLETE
  }

  /// Blocks until the backup is complete, and returns its snapshot's id.
  ///
  /// @param repository its name in the backup's state
  String write(Backup backup, String repository, Kind kind)
      throws IOException, InterruptedException;
}
