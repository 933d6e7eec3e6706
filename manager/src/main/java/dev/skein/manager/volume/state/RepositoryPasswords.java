package dev.skein.manager.volume.state;

import com.google.protobuf.ByteString;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositoryKeyring;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.seal.Passphrase;
import java.util.Optional;
import java.util.stream.Stream;

/// Knows which passwords of repositories workers have seen. Pure.
public final class RepositoryPasswords {
  private static final int FORMER_MAX = 8;

  private RepositoryPasswords() {}

  /// Whether the cluster seals its state and keeps passwords from workers. Until then it can return
  /// to 0.9.0, which does neither.
  public static boolean areProtected(ClusterState state) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  /// The user's password; empty if its secret is missing.
  public static ByteString of(ClusterState state, Repository repository) {
    var secret = state.byName(Kinds.SECRET, repository.getSpec().getPasswordSecret());
    return secret == null ? ByteString.EMPTY : secret.getSpec().getData();
  }

  public static Passphrase passphrase(ByteString password) {
    return Passphrase.ofRepository(password.toByteArray());
  }

  /// Whether restic takes both for the same password.
  public static boolean isSame(ByteString one, ByteString other) {
    return passphrase(one).isSameAs(passphrase(other));
  }

  /// Whether workers have seen the repository's password, perhaps as that of another repository.
  public static boolean isExposed(ClusterState state, Repository repository) {
    var password = of(state, repository);
    return Stream.concat(Stream.of(repository), state.objects(Kinds.REPOSITORY).values().stream())
            .map(each -> exposedPassword(state, each))
            .anyMatch(exposed -> !exposed.isEmpty() && isSame(exposed, password))
        || mountedBy(state, repository).isPresent();
  }

  /// Returns the name of a service that takes the password's secret to its nodes.
  public static Optional<String> mountedBy(ClusterState state, Repository repository) {
    return state.services().values().stream()
        .map(Service::getSpec)
        .filter(spec -> mounts(state, spec, repository))
        .map(ServiceSpec::getName)
        .findFirst();
  }

  public static boolean mounts(ClusterState state, ServiceSpec spec, Repository repository) {
    var name = repository.getSpec().getPasswordSecret();
    return FileReference.of(spec.getTaskTemplate()).stream()
        .map(file -> state.objects(Kinds.SECRET).get(file.id()))
        .anyMatch(secret -> secret != null && secret.getSpec().getName().equalsIgnoreCase(name));
  }

  /// Whether the cluster's scheduled backups go to this repository.
  public static boolean isScheduled(ClusterState state, Repository repository) {
    var scheduled = state.clusterOrEmpty().getSpec().getBackup().getRepository();
    return scheduled.equalsIgnoreCase(repository.getSpec().getName());
  }

  private static ByteString exposedPassword(ClusterState state, Repository repository) {
    return repository.hasKeyring()
        ? repository.getKeyring().getExposedPassword()
        : of(state, repository);
  }

  /// Returns a copy of the repository's keyring, which says whether workers have seen the password.
  public static RepositoryKeyring.Builder keyring(ClusterState state, Repository repository) {
    var keyring = repository.getKeyring().toBuilder();
    return isExposed(state, repository)
        ? keyring.setExposedPassword(of(state, repository))
        : keyring;
  }

  /// Returns the keyring after a change of the password. The workers' key must be added anew.
  public static RepositoryKeyring.Builder withoutKeys(ClusterState state, Repository before) {
    return keyring(state, before)
        .clearWorkerPassword()
        .clearWorkerKeyId()
        .clearUserKeyId()
        .clearError()
        .clearFailedAt();
  }

  /// Like [#withoutKeys], and has the state snapshots resealed.
  public static RepositoryKeyring changed(ClusterState state, Repository before) {
    var former =
        Stream.concat(
                Stream.of(of(state, before)), before.getKeyring().getFormerPasswordsList().stream())
            .distinct()
            .limit(FORMER_MAX)
            .toList();
    return withoutKeys(state, before)
        .clearFormerPasswords()
        .addAllFormerPasswords(former)
        .setResealing(true)
        .build();
  }

  /// Whether a cluster backup in this repository would be the first one that workers can open.
  public static boolean wouldExposeState(ClusterState state, Repository repository) {
    return areProtected(state)
        && isExposed(state, repository)
        && repository.getKeyring().getExposedSnapshots() == 0
        && !isScheduled(state, repository);
  }

  /// Explains the refusal of such a backup.
  public static String refusal(Repository repository) {
    return "workers have seen the password of repository %s, so they could read a cluster backup there. %s"
        .formatted(repository.getSpec().getName(), remedy(repository));
  }

  /// Says how to change the password.
  public static String remedy(Repository repository) {
    return ("Add a new password with \"restic key add\", store it in a new secret, and run \"skein"
            + " volume repository update --password-secret SECRET %s\". The leader then"
            + " re-encrypts the backups.")
        .formatted(repository.getSpec().getName());
  }
}
