package dev.skein.manager.volume.backup;

import dev.skein.proto.v1.Repository;
import dev.skein.state.ClusterState;
import java.io.IOException;

/// The work on a repository that needs the user's password, which a manager's own node does with
/// restic. Both methods block, and can be repeated. The repository need not be in the state.
public interface RepositoryKeys {
  /// Adds the key for workers, unless it exists, and finds out what workers could open.
  ///
  /// @param create whether to create the repository, if it has no id and there is none at its URL
  /// @return the repository with its restic id and keyring
  Repository addWorkerKey(ClusterState state, Repository repository, boolean create)
      throws IOException, InterruptedException;

  /// Seals this cluster's state snapshots with the current password. It removes each original only
  /// after it has read the replacement back.
  void reseal(ClusterState state, Repository repository) throws IOException, InterruptedException;
}
