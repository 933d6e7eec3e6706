package dev.skein.node;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.model.AuditLog;
import dev.skein.node.address.AddressCheck;
import dev.skein.node.address.AddressWatch;
import dev.skein.node.certificate.Autolock;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.directory.DamagedNode;
import dev.skein.node.identity.Identity;
import dev.skein.node.member.LocalWorkers;
import dev.skein.node.member.Member;
import dev.skein.node.member.Standalone;
import dev.skein.node.member.SurvivingNodes;
import dev.skein.node.member.SwitchedChannel;
import dev.skein.node.monitor.FileAuditLog;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.support.Doctor;
import dev.skein.node.swarm.SwarmFounder;
import dev.skein.node.swarm.SwarmJoiner;
import dev.skein.node.swarm.SwarmLeaver;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.state.Backup;
import dev.skein.state.ClusterState;
import dev.skein.state.ratis.NewerStateException;
import dev.skein.state.ratis.RaftStorageException;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.BindException;
import java.nio.file.Files;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes this node into a swarm, through role changes and out again, one step at a time on one
/// thread.
final class NodeLifecycle implements LocalNode, AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(NodeLifecycle.class);

  private static final String ALREADY =
      "This node is already part of a swarm. Use \"skein swarm leave\" to leave this swarm and join"
          + " another one.";
  private static final String LOCKED = "this manager is locked: run \"skein swarm unlock\" first";
  private static final String LATE =
      "Timeout was reached before node joined. The attempt to join the swarm will continue in the"
          + " background. Use the \"skein info\" command to see the current swarm status of your"
          + " node. Last error: ";
  private static final int CLOSE_SECONDS = 5;

  private static final long RETRY_MS = 500;

  private final DaemonOptions options;
  private final DaemonFiles files;
  private final LocalWorkers workers;
  private final SwitchedChannel control;
  private final AuditLog audit;
  private final SecureRandom random;
  private final Runnable die;
  private final NodeMonitor monitor;
  private final Standalone standalone;
  private final ExecutorService thread =
      Executors.newSingleThreadExecutor(
          Thread.ofPlatform().daemon().name("node-lifecycle").factory());
  private volatile @Nullable Member member;
  private volatile LocalNodeState state = LocalNodeState.LOCAL_NODE_STATE_INACTIVE;
  private volatile String error = "";
  // Keys of a failed join whose answer may have been lost. Lifecycle thread only.
  private @Nullable KeyPair joining;
  // Whether a retry of #follow is scheduled. Lifecycle thread only.
  private boolean retrying;

  NodeLifecycle(
      DaemonOptions options,
      String version,
      DaemonFiles files,
      LocalWorkers workers,
      SwitchedChannel control,
      FileAuditLog audit,
      SecureRandom random,
      Runnable die) {
    this.options = options;
    this.files = files;
    this.workers = workers;
    this.control = control;
    this.audit = audit;
    this.random = random;
    this.die = die;
    standalone = new Standalone(files, workers, random);
    monitor = new NodeMonitor(this, audit, options, version);
    Thread.ofVirtual().name("address-watch").start(this::watchAddresses);
  }

  NodeMonitor monitor() {
    return monitor;
  }

  /// Restores this node's former membership.
  ///
  /// @throws IOException if the files are unusable
  void resume() throws IOException {
    @Nullable NodeRecord record = null;
    try {
      record = files.readRecord().orElse(null);
      if (record != null && !record.getIncomplete()) {
        workers.names().serve(files.daemonId(record));
      }
      if (record == null) {
        files.forget();
        standalone.resume();
      } else if (record.getIncomplete()) {
        leaver().finish(record);
        standalone.resume();
      } else if (files.identityStore().isLocked()) {
        state = LocalNodeState.LOCAL_NODE_STATE_LOCKED;
        LOG.warn("this manager is locked: run \"skein swarm unlock\"");
      } else {
        activate(restored(record));
        thread.execute(this::follow);
      }
    } catch (BindException e) {
      throw record == null ? e : AddressWatch.explained(e, record);
    } catch (NewerStateException e) {
      throw e;
    } catch (IOException e) {
      throw DamagedNode.explained(e, files, record);
    }
  }

  private Member restored(NodeRecord record) throws IOException {
    var identity =
        files
            .identityStore()
            .load()
            .orElseThrow(
                () ->
                    new IOException(
                        files.identity() + " is missing; " + files.record() + " is not"));
    var restored = newMember(record, identity);
    if (record.getRaftId().isEmpty()) {
      return restored;
    }
    try {
      // Also a manager that was still joining: the others may count on it already.
      restored.manager().startAgain();
    } catch (RaftStorageException damage) {
      restored.close();
      if (record.getRole() != NodeRole.NODE_ROLE_MANAGER) {
        // It was still joining, and can join again under another id.
        var again = record.toBuilder().clearRaftId().build();
        files.writeRecord(again);
        return restored(again);
      }
      if (!options.forceNewCluster()) {
        throw damage;
      }
      LOG.warn("going on with what is left, as the only manager: {}", damage.getMessage());
      return withWhatIsLeft();
    } catch (IOException e) {
      if (record.getRole() == NodeRole.NODE_ROLE_MANAGER) {
        restored.close();
        throw e;
      }
      LOG.warn("this node is no manager yet: {}", e.getMessage());
    }
    return restored;
  }

  private Member withWhatIsLeft() throws IOException {
    try {
      return founder().foundAgain(InitRequest.getDefaultInstance(), () -> {});
    } catch (IOException | RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IOException("no new cluster could be made: " + e.getMessage(), e);
    }
  }

  @Override
  public LocalNodeInfo info() {
    var info = LocalNodeInfo.newBuilder().setLocalNodeState(state).setError(error);
    var present = member;
    if (present != null) {
      var trouble = present.trouble();
      if (trouble != null) {
        info.setError(trouble);
      }
      var record = present.record();
      info.setNodeId(record.getNodeId())
          .setNodeAddr(record.getAdvertiseHost())
          .setClusterId(record.getClusterId())
          .setControlAvailable(present.manager().running() != null);
      info.addAllRemoteManagers(present.group().known());
    }
    return info.build();
  }

  @Override
  public NodeDescription description() {
    var present = member;
    return present == null ? workers.description() : present.description();
  }

  @Override
  public @Nullable ClusterState replica() {
    var present = member;
    var manager = present == null ? null : present.manager().running();
    return manager == null ? null : manager.store().state();
  }

  @Override
  public @Nullable Channel local() {
    var present = member;
    return present == null ? standalone.local() : present.local();
  }

  @Override
  public Channel requireLocal() {
    if (local() == null) {
      try {
        onThread(this::startAlone);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return LocalNode.super.requireLocal();
  }

  private String startAlone() throws IOException {
    if (isLocked()) {
      throw new ApiException(503, LOCKED);
    }
    if (member == null && !Files.exists(files.record())) {
      standalone.start();
    }
    return "";
  }

  /// Null outside a swarm, and while locked.
  @Nullable Member member() {
    return member;
  }

  @Override
  public Doctor support() {
    return monitor.doctor();
  }

  // ---- init

  @Override
  public String init(InitRequest request) throws InterruptedException {
    return onThread(
        () -> {
          Member founded;
          if (request.getForceNewCluster()) {
            founded = foundAgain(request);
            activate(founded);
          } else {
            requireInactive();
            founded = founder().found(request);
            activateNew(founded, () -> {});
          }
          return founded.record().getNodeId();
        });
  }

  private SwarmFounder founder() {
    return new SwarmFounder(files, workers, this::newMember, random);
  }

  private Member foundAgain(InitRequest request) throws Exception {
    if (isLocked()) {
      throw new ApiException(503, LOCKED);
    }
    try {
      return founder().foundAgain(request, this::deactivate);
    } catch (Exception e) {
      if (member == null && Files.exists(files.record())) {
        LOG.warn("no new cluster was made; this node goes on as it was");
        resume();
      }
      throw e;
    }
  }

  // ---- join

  @Override
  public void join(JoinRequest request) throws InterruptedException {
    onThread(
        () -> {
          requireInactive();
          var keys = joining == null ? CertificateRequest.newKeyPair() : joining;
          joining = keys;
          var joined =
              new SwarmJoiner(files, options.hostname(), keys, this::newMember).join(request);
          activateNew(joined.member(), joined.member()::withdraw);
          joining = null;
          if (!joined.late().isEmpty()) {
            error = joined.late();
            retryFollow();
            throw new ApiException(503, LATE + error);
          }
          return "";
        });
  }

  // ---- restore

  @Override
  public String restore(RestoreRequest request, Backup backup) throws InterruptedException {
    return onThread(
        () -> {
          requireInactive();
          var restored = founder().restore(request, backup);
          activateNew(restored, () -> {});
          LOG.info("restored the swarm from its backup of entry {}", backup.info().getIndex());
          return restored.record().getNodeId();
        });
  }

  @Override
  public void rejoin(String manager) throws InterruptedException {
    onThread(
        () -> {
          if (member == null) {
            throw new ApiException(503, isLocked() ? LOCKED : "This node is not part of a swarm");
          }
          try {
            SurvivingNodes.rejoin(files, manager, this::deactivate, random);
          } finally {
            if (member == null) {
              resume();
            }
          }
          return "";
        });
  }

  // ---- leave

  @Override
  public void leave(boolean force) throws InterruptedException {
    onThread(
        () -> {
          if (isLocked()) {
            leaver().leaveLocked(force);
            deactivate();
          } else {
            var leaving = member;
            if (leaving == null) {
              throw new ApiException(503, "This node is not part of a swarm");
            }
            leaver().leave(leaving, force, this::deactivate);
          }
          standalone.resume();
          return "";
        });
  }

  private SwarmLeaver leaver() {
    return new SwarmLeaver(files, this::newMember);
  }

  // ---- autolock

  private boolean isLocked() {
    return state == LocalNodeState.LOCAL_NODE_STATE_LOCKED;
  }

  @Override
  public void unlock(String key) throws InterruptedException {
    onThread(
        () -> {
          if (isLocked()) {
            Autolock.unlock(files.identityStore(), key);
            resume();
          }
          return "";
        });
  }

  @Override
  public void awaitUnlockKey(String key) {
    Autolock.await(files.identityStore(), key);
  }

  // ---- roles

  private void follow() {
    var present = member;
    if (present == null) {
      return;
    }
    try {
      present.follow();
      error = "";
    } catch (IOException | StatusRuntimeException | IllegalStateException e) {
      var reason = String.valueOf(e.getMessage());
      if (!reason.equals(error)) {
        LOG.warn("{}; it is tried again and again", reason);
      }
      error = reason;
      retryFollow();
    }
  }

  private void retryFollow() {
    if (retrying) {
      return;
    }
    retrying = true;
    Thread.startVirtualThread(
        () -> {
          try {
            if (!thread.awaitTermination(RETRY_MS, TimeUnit.MILLISECONDS)) {
              thread.execute(
                  () -> {
                    retrying = false;
                    follow();
                  });
            }
          } catch (InterruptedException | RejectedExecutionException e) {
            LOG.debug("closing", e);
          }
        });
  }

  // ---- addresses

  private void watchAddresses() {
    try {
      while (!thread.awaitTermination(AddressWatch.PERIOD.toMillis(), TimeUnit.MILLISECONDS)) {
        thread.submit(this::followAddress).get();
      }
    } catch (InterruptedException | RejectedExecutionException e) {
      LOG.debug("closing", e);
    } catch (ExecutionException e) {
      if (!thread.isShutdown()) {
        // The next daemon tries again.
        LOG.error("this daemon ends, as it could not move to its new address", e.getCause());
        die.run();
      }
    }
  }

  private String followAddress() throws Exception {
    var present = member;
    var moved = present == null ? null : present.checkAddresses();
    if (present == null || moved == null) {
      return "";
    }
    if (moved.getRaftId().isEmpty()
        || moved.getAdvertiseHost().equals(present.record().getAdvertiseHost())) {
      deactivate();
      files.writeRecord(moved);
      resume();
    } else {
      activate(foundAgain(AddressWatch.request(moved)));
    }
    LOG.info("this node has moved to {}", String.join(" and ", AddressCheck.addresses(moved)));
    return "";
  }

  private final class Events implements Member.Owner {
    @Override
    public AuditLog audit() {
      return audit;
    }

    @Override
    public Doctor doctor() {
      return support();
    }

    @Override
    public void roleMayHaveChanged() {
      thread.execute(NodeLifecycle.this::follow);
    }

    @Override
    public void refused(String reason) {
      error = reason;
      LOG.warn("a manager refuses this node: {}", reason);
    }

    @Override
    public void failed(Throwable cause) {
      LOG.error("this daemon ends, as its manager cannot go on", cause);
      die.run();
    }
  }

  // ----

  private Member newMember(NodeRecord record, Identity identity) {
    return new Member(files, record, identity, new Events(), control, workers, random);
  }

  /// Activates a member that was made just now. If this machine can't run a worker, nothing of the
  /// member is kept: its manager would hold the ports that the next attempt needs.
  private void activateNew(Member made, Runnable withdraw) throws IOException {
    try {
      standalone.handOver();
      activate(made);
    } catch (IOException | RuntimeException e) {
      withdraw.run();
      made.close();
      files.forget();
      standalone.resume();
      throw e;
    }
  }

  private void activate(Member started) throws IOException {
    started.start();
    member = started;
    state = LocalNodeState.LOCAL_NODE_STATE_ACTIVE;
    error = "";
  }

  private void deactivate() {
    workers.names().close();
    var present = member;
    member = null;
    state = LocalNodeState.LOCAL_NODE_STATE_INACTIVE;
    error = "";
    if (present != null) {
      present.close();
    }
  }

  private void requireInactive() {
    if (member != null || isLocked()) {
      throw new ApiException(503, ALREADY);
    }
  }

  private String onThread(Callable<String> step) throws InterruptedException {
    try {
      return thread.submit(step).get();
    } catch (ExecutionException e) {
      throw switch (e.getCause()) {
        case ApiException known -> known;
        case ExecutionException inner when inner.getCause() != null ->
            new ApiException(500, String.valueOf(inner.getCause().getMessage()));
        case TimeoutException late ->
            new ApiException(500, "the first manager did not become the leader in time");
        case IOException known -> new ApiException(500, String.valueOf(known.getMessage()));
        case StatusRuntimeException known ->
            new ApiException(500, String.valueOf(known.getStatus().getDescription()));
        case null, default -> new IllegalStateException(e.getCause());
      };
    }
  }

  /// Stops this node. Tasks keep running; the next daemon takes them over.
  @Override
  public void close() {
    thread.shutdown();
    try {
      if (!thread.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS)) {
        thread.shutdownNow();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    deactivate();
    standalone.stop();
  }
}
