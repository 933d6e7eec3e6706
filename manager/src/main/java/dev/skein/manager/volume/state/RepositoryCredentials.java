package dev.skein.manager.volume.state;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;

/// Joins a repository with the latest versions of its secrets, for the node that runs restic. Pure.
public final class RepositoryCredentials {
  private RepositoryCredentials() {}

  /// Refuses if the repository or one of its secrets does not exist.
  public static RepositoryAccess of(ClusterState state, String name) throws Rejection {
    var repository = state.byName(Kinds.REPOSITORY, name);
    if (repository == null) {
      throw Rejection.notFound("repository %s not found", name);
    }
    return of(state, repository);
  }

  /// Refuses if one of the repository's secrets does not exist. The repository need not be in the
  /// state.
  public static RepositoryAccess of(ClusterState state, Repository repository) throws Rejection {
    var spec = repository.getSpec();
    return RepositoryAccess.newBuilder()
        .setRepository(repository)
        .setPassword(secret(state, spec.getName(), spec.getPasswordSecret()))
        .setKeys(secret(state, spec.getName(), spec.getKeysSecret()))
        .build();
  }

  private static ByteString secret(ClusterState state, String repository, String name)
      throws Rejection {
    if (name.isEmpty()) {
      return ByteString.EMPTY;
    }
    var secret = state.byName(Kinds.SECRET, name);
    if (secret == null) {
      throw Rejection.precondition(
          "repository %s needs the secret %s, which does not exist: create it", repository, name);
    }
    return secret.getSpec().getData();
  }
}
