package dev.skein.node;

import dev.skein.api.ApiServer;
import dev.skein.api.backend.LocalNode;
import dev.skein.model.access.AuditLog;
import dev.skein.node.address.AddressCheck;
import dev.skein.node.address.AddressWatch;
import dev.skein.node.api.ApiPort;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.directory.RecoveryAdvice;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.member.LocalWorkers;
import dev.skein.node.member.ManagerOnlyChannel;
import dev.skein.node.member.StandaloneMode;
import dev.skein.node.member.SurvivingNodes;
import dev.skein.node.member.SwarmMember;
import dev.skein.node.monitor.FileAuditLog;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.support.Doctor;
import dev.skein.node.swarm.SwarmFounder;
import dev.skein.node.swarm.SwarmJoiner;
import dev.skein.node.swarm.SwarmLeaver;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.NewerStateException;
import dev.skein.state.ratis.RaftStorageException;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.BindException;
import java.nio.file.Files;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What this node is: alone, locked or a member. It restores that at the start, and follows changes
/// of role and address. Methods that change the node run on the [LifecycleThread].
final class NodeLifecycle implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(NodeLifecycle.class);

  private static final Duration RETRY = Duration.ofMillis(500);
  private static final Duration MANAGER_STOP_LIMIT = Duration.ofSeconds(10);

  private final DaemonOptions options;
  private final DaemonFiles files;
  private final LocalWorkers workers;
  private final ManagerOnlyChannel control;
  private final AuditLog audit;
  private final SecureRandom random;
  private final Runnable die;
  private final NodeMonitor monitor;
  private final StandaloneMode standalone;
  private final LocalNodeApi requests;
  private final LifecycleThread thread = new LifecycleThread();
  private final ApiPort apiPort;
  private final ManagerFailure managerFailure;
  private volatile @Nullable ApiServer api;
  private volatile @Nullable SwarmMember member;
  private volatile LocalNodeState state = LocalNodeState.LOCAL_NODE_STATE_INACTIVE;
  private volatile String error = "";
  // Whether a retry of #follow is scheduled. Lifecycle thread only.
  private boolean retrying;

  NodeLifecycle(
      DaemonOptions options,
      String version,
      DaemonFiles files,
      LocalWorkers workers,
      ManagerOnlyChannel control,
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
    managerFailure =
        new ManagerFailure(
            thread, MANAGER_STOP_LIMIT, this::stopUnwritableManager, this::follow, die);
    standalone = new StandaloneMode(files, workers, random);
    // The delay lets the answer to a change of the port leave through the former port.
    apiPort =
        new ApiPort(options.hostname(), () -> thread.later(RETRY.dividedBy(5), this::followApi));
    requests = new LocalNodeApi(this, thread, files, workers);
    monitor = new NodeMonitor(this, audit, options, version);
    Thread.ofVirtual()
        .name("address-watch")
        .start(() -> thread.repeat(AddressWatch.PERIOD, this::followAddress, this::couldNotMove));
  }

  LocalNode requests() {
    return requests;
  }

  StandaloneMode standalone() {
    return standalone;
  }

  NodeMonitor monitor() {
    return monitor;
  }

  ApiPort apiPort() {
    return apiPort;
  }

  /// Lets the server's further listeners follow this node's role and the cluster's settings.
  void serve(ApiServer server) {
    api = server;
    thread.execute(this::followApi);
  }

  private void followApi() {
    var server = api;
    var present = member;
    var manager = present == null ? null : present.manager().running();
    if (server == null || present == null || manager == null) {
      apiPort.close();
    } else {
      apiPort.follow(server, manager.store(), present.record());
      server.follow();
    }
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
      throw RecoveryAdvice.explained(e, files, record);
    }
  }

  private SwarmMember restored(NodeRecord record) throws IOException {
    var identity =
        files
            .identityStore()
            .load()
            .orElseThrow(() ->
                new IOException(files.identity() + " is missing; " + files.record() + " is not"));
    if (!identity.subject().nodeId().equals(record.getNodeId())) {
      throw new IOException(
          "%s has the certificate of node %s, but this is node %s"
              .formatted(files.identity(), identity.subject().nodeId(), record.getNodeId()));
    }
    var restored = newMember(record, identity);
    restored.restoreTunnel();
    if (record.getRaftId().isEmpty()) {
      return restored;
    }
    try {
      // Also a manager that was still joining: the others may count on it already.
      if (options.forceNewCluster()) {
        restored.manager().startAgain();
      } else {
        restored.manager().startAgainIfWritable();
      }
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

  private SwarmMember withWhatIsLeft() throws IOException {
    try {
      return founder().foundAgain(InitRequest.getDefaultInstance(), true, () -> {});
    } catch (IOException | RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IOException("no new cluster could be made: " + e.getMessage(), e);
    }
  }

  LocalNodeInfo info() {
    var info = LocalNodeInfo.newBuilder().setLocalNodeState(state).setError(error);
    var present = member;
    if (present != null) {
      var trouble = present.trouble();
      if (trouble != null) {
        info.setError(trouble);
      }
      var record = present.record();
      if (!present.manager().diskProblem().isEmpty()) {
        info.setLocalNodeState(LocalNodeState.LOCAL_NODE_STATE_PENDING);
      }
      info.setNodeId(record.getNodeId())
          .setNodeAddr(record.getAdvertiseHost())
          .setClusterId(record.getClusterId())
          .setControlAvailable(present.manager().running() != null);
      info.addAllRemoteManagers(present.group().known());
    }
    return info.build();
  }

  /// Null outside a swarm, and while locked.
  @Nullable SwarmMember member() {
    return member;
  }

  SwarmFounder founder() {
    return new SwarmFounder(files, workers, this::newMember, random);
  }

  SwarmJoiner joiner(KeyPair keys) {
    return new SwarmJoiner(files, workers::description, keys, this::newMember);
  }

  /// Makes this node the only manager of its swarm.
  SwarmMember foundAgain(InitRequest request) throws Exception {
    SwarmMember founded;
    try {
      founded = founder().foundAgain(request, false, this::deactivate);
    } catch (Exception e) {
      if (member == null && Files.exists(files.record())) {
        LOG.warn("no new cluster was made; this node goes on as it was");
        resume();
      }
      throw e;
    }
    activate(founded);
    return founded;
  }

  void rejoin(String manager) throws Exception {
    try {
      SurvivingNodes.rejoin(files, manager, this::deactivate, random);
    } finally {
      if (member == null) {
        resume();
      }
    }
  }

  SwarmLeaver leaver() {
    return new SwarmLeaver(files, this::newMember);
  }

  boolean isLocked() {
    return state == LocalNodeState.LOCAL_NODE_STATE_LOCKED;
  }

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
      retryFollow(reason);
    }
    followApi();
  }

  /// Shows why the node does not have its role yet, and tries again soon.
  void retryFollow(String reason) {
    error = reason;
    if (!retrying) {
      retrying = true;
      thread.later(
          RETRY,
          () -> {
            retrying = false;
            follow();
          });
    }
  }

  private void couldNotMove(Throwable cause) {
    // The next daemon tries again.
    LOG.error("this daemon ends, as it could not move to its new address", cause);
    die.run();
  }

  private void followAddress() throws Exception {
    followApi();
    var present = member;
    var moved = present == null ? null : present.checkAddresses();
    if (present == null || moved == null) {
      return;
    }
    if (moved.getRaftId().isEmpty()
        || moved.getAdvertiseHost().equals(present.record().getAdvertiseHost())) {
      deactivate();
      files.writeRecord(moved);
      resume();
    } else {
      foundAgain(AddressWatch.request(moved));
    }
    LOG.info("this node has moved to {}", String.join(" and ", AddressCheck.addresses(moved)));
  }

  private final class Events implements SwarmMember.Owner {
    @Override
    public AuditLog audit() {
      return audit;
    }

    @Override
    public Doctor doctor() {
      return monitor.doctor();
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
      Thread.ofVirtual().name("manager-failure").start(() -> managerFailure.handle(cause));
    }
  }

  private boolean stopUnwritableManager() {
    var present = member;
    return present != null && present.manager().stopIfUnwritable();
  }

  private SwarmMember newMember(NodeRecord record, NodeIdentity identity) {
    return new SwarmMember(files, record, identity, new Events(), control, workers, random);
  }

  /// Activates a member that was made just now. If this machine can't run a worker, nothing of the
  /// member is kept: its manager would hold the ports that the next attempt needs.
  void activateNew(SwarmMember made, Runnable withdraw) throws IOException {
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

  private void activate(SwarmMember started) throws IOException {
    started.start();
    member = started;
    state = LocalNodeState.LOCAL_NODE_STATE_ACTIVE;
    error = "";
    followApi();
  }

  void deactivate() {
    apiPort.close();
    workers.names().close();
    var present = member;
    member = null;
    state = LocalNodeState.LOCAL_NODE_STATE_INACTIVE;
    error = "";
    if (present != null) {
      present.close();
    }
  }

  /// Stops this node. Tasks keep running; the next daemon takes them over.
  @Override
  public void close() {
    thread.stop();
    deactivate();
    standalone.stop();
  }
}
