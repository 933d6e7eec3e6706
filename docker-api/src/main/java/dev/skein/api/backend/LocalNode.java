package dev.skein.api.backend;

import dev.skein.api.http.ApiException;
import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.NodeImages;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.Watch;
import io.grpc.Channel;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The daemon's node as the API uses it, in or out of a swarm.
///
/// Called from many virtual threads at once. `info`, `description` and `replica` answer from memory
/// without blocking. The others block until done and throw {@link ApiException} with a message for
/// the user.
public interface LocalNode {
  /// This node's present state in the swarm.
  LocalNodeInfo info();

  /// This machine's host name, platform, resources, version and capabilities.
  NodeDescription description();

  /// A manager's own copy of the replicated state, which may lag the leader's. Null unless this
  /// node is a manager.
  @Nullable ClusterState replica();

  /// Watches the [#replica]; see [dev.skein.state.ClusterStore#watch]. Null unless this node is a
  /// manager.
  @Nullable Watch watchReplica(Runnable changed);

  /// Waits until a condition on the [#replica] holds, and returns false if the deadline comes
  /// first.
  default boolean awaitReplica(Deadline deadline, Duration poll, BooleanSupplier condition)
      throws InterruptedException {
    var changed = new Semaphore(0);
    try (var _ = condition.getAsBoolean() ? null : watchReplica(changed::release)) {
      while (!condition.getAsBoolean()) {
        if (deadline.isExpired()) {
          return false;
        }
        // An entry that changes no object advances the index, but wakes no watch.
        var _ = changed.tryAcquire(poll.toMillis(), TimeUnit.MILLISECONDS);
        var _ = changed.drainPermits();
      }
      return true;
    }
  }

  /// The role of a user of the API. Whoever can open the socket or has a client certificate is an
  /// admin.
  ///
  /// @param user as in the audit log
  default UserRole roleOf(String user) {
    return UserRole.USER_ROLE_ADMIN;
  }

  /// The names and addresses under which clients reach this manager's API port, in lower case and
  /// without brackets. Empty while the port is closed.
  default List<String> apiNames() {
    return List.of();
  }

  /// `https://HOST[:PORT]` of the API's route, or else of this manager's API port. Null while the
  /// port is closed.
  default @Nullable String apiUrl() {
    return null;
  }

  /// Why this manager could not open the cluster's API port; otherwise empty.
  default String apiProblem() {
    return "";
  }

  /// This node's blobs of the cluster's images. Only a member may write to it.
  BlobStore blobs();

  /// Gets those of the blobs that this manager lacks from other nodes, and lets other nodes fetch
  /// blobs from this one.
  void fetchBlobs(List<Blob> blobs) throws IOException;

  /// The images in this node's containerd. Starts or refuses as [#requireLocal] does.
  NodeImages images();

  /// A directory on a disk, for temporary files of any size.
  Path scratchDirectory();

  /// The lost quorum and the stored problems, as the current caller may see them. Null unless this
  /// node is a manager that has had no leader for some seconds.
  default @Nullable ProblemList problemsWithoutQuorum() {
    return null;
  }

  /// Checks this node and its swarm.
  NodeDiagnostics support();

  /// The way to this node's own services: its containers, images and volumes. Null while they don't
  /// run: outside a swarm, until their first use.
  default @Nullable Channel local() {
    return null;
  }

  /// Like [#local], but starts the services if it can, and refuses with 503 if it can't.
  default Channel requireLocal() {
    var local = local();
    if (local == null) {
      throw ApiException.unavailable(
          "This node is joining or leaving a swarm, or shutting down. Try again in a moment.");
    }
    return local;
  }

  /// Makes this node the first manager of a new swarm (or, with `force_new_cluster`, the only
  /// manager of its old one) and returns its node id. 503 if it is already a member.
  String init(InitRequest request) throws InterruptedException;

  /// Joins a swarm and returns once joined. 503 if it is already a member or no manager answers,
  /// 500 for a malformed token, 400 for a wrong secret.
  void join(JoinRequest request) throws InterruptedException;

  /// Makes this node the only manager of a backup's swarm and returns its node id. 503 if it is
  /// already a member, 409 if a manager of that swarm still runs.
  String restore(RestoreRequest request, ClusterBackup backup) throws InterruptedException;

  /// Saves a state of this manager and its images in a repository, and returns the snapshot's id.
  /// Needs a platform thread.
  String backUp(ClusterBackup backup, String repository, Consumer<String> progress)
      throws IOException, InterruptedException;

  /// Like [#restore], with the state and the images from the request's source. A manager that was
  /// restored from there only reports the contents again. Needs a platform thread.
  ///
  /// @return empty after a dry run
  String recover(RestoreRequest request, Consumer<BackupProgress> progress)
      throws IOException, InterruptedException;

  /// Connects this member to its swarm's manager at `host[:port]`; its tasks keep running. 403 if
  /// that refuses it, 503 outside a swarm or without an answer.
  void rejoin(String manager) throws InterruptedException;

  /// Leaves the swarm. 503 outside a swarm, or on a manager without `force`.
  void leave(boolean force) throws InterruptedException;

  /// Unlocks and starts this manager if it is locked. 400 for a malformed key, 401 for a wrong one.
  void unlock(String key) throws InterruptedException;

  /// Returns once a restart of this manager would ask for this key, or for none if it is empty. 504
  /// if that takes too long.
  void awaitUnlockKey(String key);
}
