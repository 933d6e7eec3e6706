package dev.skein.node;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.NodeImages;
import dev.skein.manager.ManagerNode;
import dev.skein.manager.backup.RepositoryWriter;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.node.backup.RepositoryRestore;
import dev.skein.node.certificate.Autolock;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.member.LocalWorkers;
import dev.skein.node.member.SwarmMember;
import dev.skein.node.support.Doctor;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Watch;
import io.grpc.Channel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What users ask of this node through the API. Each change is a step of the [NodeLifecycle].
final class LocalNodeApi implements LocalNode {
  private static final Logger LOG = LoggerFactory.getLogger(LocalNodeApi.class);
  private static final String OUTSIDE = "This node is not part of a swarm";
  private static final String ALREADY =
      "This node is already part of a swarm. Use \"skein swarm leave\" to leave this swarm and join"
          + " another one.";
  private static final String LOCKED = "this manager is locked: run \"skein swarm unlock\" first";
  private static final String LATE =
      "Timeout was reached before node joined. The attempt to join the swarm will continue in the"
          + " background. Use the \"skein info\" command to see the current swarm status of your"
          + " node. Last error: ";

  /// How long a restore waits for the end of one whose client has gone.
  private static final int RECOVERY_END_SECONDS = 40;

  private final Lock recovering = new ReentrantLock();
  private final NodeLifecycle node;
  private final LifecycleThread thread;
  private final DaemonFiles files;
  private final LocalWorkers workers;

  // Keys of a failed join whose answer may have been lost. Lifecycle thread only.
  private @Nullable KeyPair joining;

  LocalNodeApi(
      NodeLifecycle node, LifecycleThread thread, DaemonFiles files, LocalWorkers workers) {
    this.node = node;
    this.thread = thread;
    this.files = files;
    this.workers = workers;
  }

  @Override
  public LocalNodeInfo info() {
    return node.info();
  }

  @Override
  public NodeDescription description() {
    var present = node.member();
    return present == null ? workers.description() : present.description();
  }

  @Override
  public @Nullable ClusterState replica() {
    var store = store();
    return store == null ? null : store.state();
  }

  @Override
  public @Nullable Watch watchReplica(Runnable changed) {
    var store = store();
    return store == null ? null : store.watch(changed);
  }

  @Override
  public List<String> apiNames() {
    return node.apiPort().names();
  }

  @Override
  public @Nullable String apiUrl() {
    return node.apiPort().url();
  }

  @Override
  public String apiProblem() {
    return node.apiPort().problem();
  }

  @Override
  public @Nullable ProblemList problemsWithoutQuorum() {
    var manager = manager();
    return manager == null ? null : manager.problemsWithoutQuorum();
  }

  private @Nullable ClusterStore store() {
    var manager = manager();
    return manager == null ? null : manager.store();
  }

  private @Nullable ManagerNode manager() {
    var present = node.member();
    return present == null ? null : present.manager().running();
  }

  @Override
  public BlobStore blobs() {
    return BlobStore.ofWorker(files.worker());
  }

  @Override
  public void fetchBlobs(List<Blob> blobs) throws IOException {
    var present = node.member();
    var worker = present == null ? null : present.worker();
    if (worker == null) {
      throw new IOException("this node's worker is not running");
    }
    worker.transfers().holdings().fetch(blobs);
  }

  @Override
  public NodeImages images() {
    var _ = requireLocal();
    var present = node.member();
    var worker = present == null ? null : present.worker();
    var images = worker == null ? node.standalone().packedImages() : worker.packedImages();
    if (images == null) {
      throw ApiException.unavailable("This node is joining or leaving a swarm. Try again.");
    }
    return images;
  }

  @Override
  public Path scratchDirectory() {
    return files.root();
  }

  @Override
  public Doctor support() {
    return node.monitor().doctor();
  }

  @Override
  public @Nullable Channel local() {
    var present = node.member();
    return present == null ? node.standalone().local() : present.local();
  }

  @Override
  public Channel requireLocal() {
    if (local() == null) {
      try {
        thread.run(() -> {
          requireUnlocked();
          if (node.member() == null && !Files.exists(files.record())) {
            node.standalone().start();
          }
        });
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return LocalNode.super.requireLocal();
  }

  @Override
  public String init(InitRequest request) throws InterruptedException {
    return thread.call(() -> {
      if (request.getForceNewCluster()) {
        requireUnlocked();
        return node.foundAgain(request).record().getNodeId();
      }
      requireInactive();
      var founded = node.founder().found(request);
      node.activateNew(founded, () -> {});
      return founded.record().getNodeId();
    });
  }

  @Override
  public void join(JoinRequest request) throws InterruptedException {
    var started =
        thread.call(() -> {
          requireInactive();
          var keys = joining == null ? CertificateRequest.newKeyPair() : joining;
          joining = keys;
          var joined = node.joiner(keys).join(request);
          node.activateNew(joined.member(), joined.member()::withdraw);
          joining = null;
          if (!joined.late().isEmpty()) {
            node.retryFollow(joined.late());
            throw new ApiException(503, LATE + joined.late());
          }
          return joined;
        });
    started.awaitTunnel();
  }

  @Override
  public String restore(RestoreRequest request, ClusterBackup backup) throws InterruptedException {
    return thread.call(() -> {
      requireInactive();
      var restored = node.founder().restore(request, backup);
      node.activateNew(restored, () -> {});
      LOG.info("restored the swarm from its backup of entry {}", backup.info().getIndex());
      return restored.record().getNodeId();
    });
  }

  @Override
  public String backUp(ClusterBackup backup, String repository, Consumer<String> progress)
      throws IOException, InterruptedException {
    return requireMember().backUp(backup, repository, RepositoryWriter.Kind.MANUAL, progress);
  }

  @Override
  public String recover(RestoreRequest request, Consumer<BackupProgress> progress)
      throws IOException, InterruptedException {
    if (!recovering.tryLock(RECOVERY_END_SECONDS, TimeUnit.SECONDS)) {
      throw new ApiException(409, "another restore is under way on this node");
    }
    try (var source = new RepositoryRestore(files, progress)) {
      var isDry = request.getSource().getDryRun();
      var current = isDry ? null : replica();
      var cluster = current == null ? null : current.cluster();
      if (!isDry && (cluster == null || !cluster.hasRestoration())) {
        requireInactive();
      }
      var backup = source.read(request.getSource(), current);
      if (isDry || current != null) {
        return isDry ? "" : requireMember().record().getNodeId();
      }
      source.fetchImages(backup);
      progress.accept(BackupProgress.newBuilder().setActivity("starting the manager").build());
      return restore(request, backup);
    } finally {
      recovering.unlock();
    }
  }

  @Override
  public void rejoin(String manager) throws InterruptedException {
    thread.run(() -> {
      requireUnlocked();
      requireMember();
      node.rejoin(manager);
    });
  }

  @Override
  public void leave(boolean force) throws InterruptedException {
    thread.run(() -> {
      if (node.isLocked()) {
        node.leaver().leaveLocked(force);
        node.deactivate();
      } else {
        node.leaver().leave(requireMember(), force, node::deactivate);
      }
      node.standalone().resume();
    });
  }

  @Override
  public void unlock(String key) throws InterruptedException {
    thread.run(() -> {
      if (node.isLocked()) {
        Autolock.unlock(files.identityStore(), key);
        node.resume();
      }
    });
  }

  @Override
  public void awaitUnlockKey(String key) {
    Autolock.await(files.identityStore(), key);
  }

  private SwarmMember requireMember() {
    var member = node.member();
    if (member == null) {
      throw new ApiException(503, OUTSIDE);
    }
    return member;
  }

  private void requireUnlocked() {
    if (node.isLocked()) {
      throw new ApiException(503, LOCKED);
    }
  }

  private void requireInactive() {
    if (node.member() != null || node.isLocked()) {
      throw new ApiException(503, ALREADY);
    }
  }
}
