package dev.skein.manager.volume.state;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.stream.Stream;

/// Joins a repository with the latest versions of its secrets, for the node that runs restic. Pure.
public final class RepositoryCredentials {
  private RepositoryCredentials() {}

  /// Returns what a node may be sent. A worker gets the password of the second key, which opens no
  /// cluster backup. A manager has the user's password in its state anyway.
  ///
  /// @throws Rejection also if the repository has no key for workers yet
  public static RepositoryAccess forNode(ClusterState state, Repository repository, String nodeId)
      throws Rejection {
    var access = of(state, repository);
    if (!repository.hasKeyring() || isManager(state, nodeId)) {
      return access;
    }
    var keyring = repository.getKeyring();
    if (keyring.getWorkerPassword().isEmpty()) {
      var name = repository.getSpec().getName();
      throw Rejection.precondition(
          "repository %s has no key for workers yet%s: run \"skein volume repository update %s\"",
          name, keyring.getError().isEmpty() ? "" : " (" + keyring.getError() + ")", name);
    }
    return access.toBuilder()
        .setPassword(keyring.getWorkerPassword())
        .setKeyId(keyring.getWorkerKeyId())
        .build();
  }

  /// Like [#forNode(ClusterState, Repository, String)], for a repository in the state.
  public static RepositoryAccess forNode(ClusterState state, String name, String nodeId)
      throws Rejection {
    return forNode(state, find(state, name), nodeId);
  }

  private static boolean isManager(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    return node != null
        && node.hasManagerStatus()
        && node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER;
  }

  /// Whether a job waits for the leader's next attempt to add the workers' key, which may also
  /// create the repository. If that attempt fails, the job fails.
  public static boolean awaitsKey(ClusterState state, VolumeJob job) {
    var repository = state.byName(Kinds.REPOSITORY, job.getBackup().getRepository());
    return repository != null
        && repository.hasKeyring()
        && repository.getKeyring().getWorkerPassword().isEmpty()
        && !ClusterCopy.is(state.cluster())
        && VolumeJobs.isBeforeSwitch(job)
        && (!repository.getKeyring().hasFailedAt()
            || Times.compare(repository.getKeyring().getFailedAt(), job.getCreatedAt()) < 0);
  }

  /// Has the user's password, so it must stay on managers. Refuses if the repository or one of its
  /// secrets does not exist.
  public static RepositoryAccess of(ClusterState state, String name) throws Rejection {
    return of(state, find(state, name));
  }

  private static Repository find(ClusterState state, String name) throws Rejection {
    var repository = state.byName(Kinds.REPOSITORY, name);
    if (repository == null) {
      throw Rejection.notFound("repository %s not found", name);
    }
    return repository;
  }

  /// Like [#of(ClusterState, String)], for a repository that need not be in the state.
  public static RepositoryAccess of(ClusterState state, Repository repository) throws Rejection {
    var spec = repository.getSpec();
    return RepositoryAccess.newBuilder()
        .setRepository(repository.toBuilder().clearKeyring())
        .setKeyId(repository.getKeyring().getUserKeyId())
        .setReadOnly(ClusterCopy.is(state.cluster()))
        .setPassword(secret(state, spec.getName(), spec.getPasswordSecret()))
        .setKeys(secret(state, spec.getName(), spec.getKeysSecret()))
        .build();
  }

  /// Removes the addresses, passwords and keys of all repositories from a text.
  public static String hide(ClusterState state, String text) {
    if (text.isEmpty()) {
      return text;
    }
    var values = new ArrayList<String>();
    for (var repository : state.objects(Kinds.REPOSITORY).values()) {
      var spec = repository.getSpec();
      values.add(spec.getUrl());
      values.add(repository.getKeyring().getWorkerPassword().toStringUtf8());
      Stream.of(spec.getPasswordSecret(), spec.getKeysSecret())
          .flatMap(name -> Stream.ofNullable(state.byName(Kinds.SECRET, name)))
          .flatMap(secret -> secret.getSpec().getData().toStringUtf8().lines())
          .forEach(line -> values.add(line.replaceFirst("^AWS_\\w+=", "").strip()));
    }
    values.removeIf(String::isEmpty);
    values.sort(Comparator.comparingInt(String::length).reversed());
    var hidden = text;
    for (var value : values) {
      hidden = hidden.replace(value, "<hidden>");
    }
    return hidden;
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
