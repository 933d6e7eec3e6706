package dev.skein.manager.backup;

import dev.skein.state.ClusterBackup;
import java.io.IOException;

/// Writes a state and its images to a repository. A manager's node implements this, because it has
/// restic and access to the images.
@FunctionalInterface
public interface RepositoryWriter {
  /// The reason for a backup, which decides how long it is kept.
  enum Kind {
    /// A scheduled backup. The swarm's settings say how many are kept.
    SCHEDULED,
    /// A backup after a change, kept until there is a newer backup.
    CHANGE,
    /// A manual backup, kept until a user removes it.
    MANUAL,
    /// A scheduled or change backup that lacks an image. Only the latest such backup is kept.
    INCOMPLETE
  }

  /// Blocks until the backup is complete, and returns its snapshot's id.
  ///
  /// @param repository its name in the backup's state
  String write(ClusterBackup backup, String repository, Kind kind)
      throws IOException, InterruptedException;
}
