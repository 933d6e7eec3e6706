package dev.skein.manager.volume.state;

import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The repositories for backups of volumes, and the secrets that they use. Pure.
public final class BackupRepositories {
  private BackupRepositories() {}

  /// Returns the repositories' names, sorted.
  public static List<String> names(ClusterState state) {
    return state.objects(Kinds.REPOSITORY).values().stream()
        .map(repository -> repository.getSpec().getName())
        .sorted()
        .toList();
  }

  /// Returns the spec with a repository, if its backups name none: the service's previous
  /// repository, or else the cluster's only one. The choice is stored, so that adding a second
  /// repository changes nothing.
  public static ServiceSpec filled(ClusterState state, ServiceSpec before, ServiceSpec spec) {
    if (!BackupSettings.isSet(spec) || !spec.getVolumeBackup().getRepository().isEmpty()) {
      return spec;
    }
    var name = before.getVolumeBackup().getRepository();
    var names = names(state);
    var filled = spec.toBuilder();
    filled
        .getVolumeBackupBuilder()
        .setRepository(name.isEmpty() && names.size() == 1 ? names.getFirst() : name);
    return filled.build();
  }

  /// A repository that has its password or its keys in the secret; null if there is none.
  public static @Nullable Repository using(ClusterState state, String secret) {
    for (var repository : state.objects(Kinds.REPOSITORY).values()) {
      var spec = repository.getSpec();
      if (!secret.isEmpty()
          && (secret.equalsIgnoreCase(spec.getPasswordSecret())
              || secret.equalsIgnoreCase(spec.getKeysSecret()))) {
        return repository;
      }
    }
    return null;
  }

  /// Returns the name under which this swarm stores its snapshots. A restored swarm has its own
  /// name, so that a test restore neither adds to the original's snapshots nor deletes them.
  public static String swarm(ClusterState state) {
    var cluster = Objects.requireNonNull(state.cluster());
    return swarm(cluster.getId(), cluster.getRestoration().getIndex());
  }

  /// Returns that name for the swarm that this swarm was restored from, or else for this swarm.
  public static String formerSwarm(ClusterState state) {
    var cluster = Objects.requireNonNull(state.cluster());
    return swarm(cluster.getId(), cluster.getRestoration().getFormerIndex());
  }

  private static String swarm(String id, long restoredAt) {
    return restoredAt == 0 ? id : id + "-r" + restoredAt;
  }
}
