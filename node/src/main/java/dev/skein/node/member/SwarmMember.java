package dev.skein.node.member;

import dev.skein.common.time.Wait;
import dev.skein.host.file.BlobStore;
import dev.skein.manager.ManagerNode;
import dev.skein.manager.backup.RepositoryWriter;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.access.AuditLog;
import dev.skein.model.cluster.OlderReleaseException;
import dev.skein.node.address.AddressWatch;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.backup.BackupBlobSources;
import dev.skein.node.backup.RepositoryBackup;
import dev.skein.node.certificate.CertificateRenewer;
import dev.skein.node.certificate.SelfIssuer;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.directory.MembershipRecord;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import dev.skein.node.process.SystemClock;
import dev.skein.node.support.Doctor;
import dev.skein.node.support.MemberSnapshot;
import dev.skein.node.upgrade.UpgradeInstaller;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.UpgradeOrder;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.seal.UnlockKey;
import dev.skein.worker.WorkerNode;
import dev.skein.worker.agent.AgentListener;
import dev.skein.worker.image.registry.RegistryConfig;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Status;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// This node as a member of a swarm: always a worker, and a manager while the managers say so.
///
/// When the node's spec changes its role, the certificate is renewed, then the manager started or
/// stopped to match. Only [NodeLifecycle]'s thread calls methods other than the accessors.
public final class SwarmMember implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(SwarmMember.class);
  private static final int STOP_SECONDS = 30;
  private static final Duration WORKER_START_MAX = Duration.ofMinutes(1);
  private static final long DEMOTION_POLL_MS = 50;

  /// Receives a member's events, on any thread.
  public interface Owner {
    /// The node's role or certificate changed: call [SwarmMember#follow] on the lifecycle's thread.
    void roleMayHaveChanged();

    /// Answers the managers' questions about this node.
    Doctor doctor();

    /// A manager does not accept this node as a member.
    void refused(String reason);

    /// The manager on this node can't go on: stop it, or end the process.
    void failed(Throwable cause);

    /// The daemon's audit log, which outlives the membership.
    AuditLog audit();
  }

  private final DaemonFiles files;
  private final RepositoryBackup backups;
  private final MembershipRecord record;
  private final Owner owner;
  private final NodeTls tls;
  private final IdentityStore identityStore;
  private final ManagerChannels channels;
  private final ManagerGroup group;
  private final CertificateRenewer renewer;
  private final LocalManager manager;
  private final LocalWorkers workers;
  private final AddressWatch addresses;
  private final Tunnel tunnel;
  private volatile @Nullable WorkerNode worker;
  private volatile @Nullable Node lastSeen;

  public SwarmMember(
      DaemonFiles files,
      NodeRecord record,
      NodeIdentity identity,
      Owner owner,
      ManagerOnlyChannel control,
      LocalWorkers workers,
      SecureRandom random) {
    this.record = new MembershipRecord(files, record);
    this.files = files;
    backups = new RepositoryBackup(files);
    this.owner = owner;
    this.workers = workers;
    addresses = new AddressWatch(this.record);
    tunnel = workers.tunnel(this::record);
    identityStore = files.identityStore();
    tls = new NodeTls(identity, SystemClock.WALL);
    channels = new ManagerChannels(tls.channelCredentials());
    group = new ManagerGroup(this.record, channels, this::runningManager, random);
    renewer =
        new CertificateRenewer(
            tls,
            files.identityStore(),
            group::any,
            new SelfIssuer(files, this::record, this::replica, SystemClock.WALL, random),
            ignored -> renewed(),
            SystemClock.WALL,
            random);
    manager =
        new LocalManager(
            files,
            this.record,
            tls,
            renewer,
            group,
            control,
            owner,
            (backup, repository, kind) -> backUp(backup, repository, kind, _ -> {}),
            new WorkerRegistries(this::registries, WorkerRegistries.LIMIT),
            random);
  }

  private @Nullable RegistryConfig registries() {
    var running = worker;
    return running == null ? null : running.registries();
  }

  /// See [RepositoryBackup#write].
  public String backUp(
      ClusterBackup backup,
      String repository,
      RepositoryWriter.Kind kind,
      Consumer<String> progress)
      throws IOException, InterruptedException {
    // A manager can lead, and begin a backup, before the node's worker has started.
    var _ = Wait.upTo(WORKER_START_MAX).every(Duration.ofMillis(100)).until(() -> worker != null);
    var running = worker;
    if (running == null) {
      throw new IOException("this node's worker is not running");
    }
    var sources = new BackupBlobSources(running.transfers(), running.registries());
    return backups.write(backup, repository, kind, sources, progress);
  }

  public NodeRecord record() {
    return record.get();
  }

  public LocalManager manager() {
    return manager;
  }

  /// Null while none runs.
  public @Nullable WorkerNode worker() {
    return worker;
  }

  public NodeIdentity identity() {
    return tls.identity();
  }

  public MemberSnapshot parts() {
    return new MemberSnapshot(tls, worker, manager.running());
  }

  public ManagerGroup group() {
    return group;
  }

  private @Nullable ManagerNode runningManager() {
    return manager.running();
  }

  private ClusterState replica() {
    var running = manager.running();
    return running == null ? ClusterState.empty() : running.store().state();
  }

  /// This node's description, including what it lacks at the moment.
  public NodeDescription description() {
    var running = worker;
    return running == null ? workers.description() : running.description();
  }

  /// The way to the worker's own services; null while no worker runs.
  public @Nullable Channel local() {
    var running = worker;
    return running == null ? null : running.local();
  }

  /// What is wrong with this node's address or certificate; null if nothing is.
  public @Nullable String trouble() {
    return addresses.problem().isEmpty() ? certificateTrouble() : addresses.problem();
  }

  /// Why this node's certificate is invalid; null if it is valid.
  public @Nullable String certificateTrouble() {
    var objection = tls.identity().objection(SystemClock.WALL.instant());
    return objection == null ? null : objection + "; renewing";
  }

  public Tunnel tunnel() {
    return tunnel;
  }

  /// Puts the tunnel that this node last knew into effect. Call it before anything listens.
  public void restoreTunnel() throws IOException {
    tunnel.restore();
  }

  /// Starts the worker: it takes over the tasks running here and looks for a manager.
  public void start() throws IOException {
    restoreTunnel();
    renewer.start();
    BlobStore.ofWorker(files.worker()).takeOver(files.restoredBlobs());
    var started = workers.create(record(), tls.peers(), tunnel, this::managerAt, new Session());
    worker = started;
    reportRoots();
    var _ = checkAddresses();
    started.start();
  }

  private Channel managerAt(String address) {
    var isOwn = address.equals(NodeAddresses.of(record()).rpc());
    var port = channels.now(address);
    return isOwn ? ClientInterceptors.intercept(port, new OwnSession(this::ownLeader)) : port;
  }

  private @Nullable Channel ownLeader() {
    var here = manager.running();
    return here == null || !addresses.problem().isEmpty() ? null : here.whileLeading();
  }

  /// See [AddressWatch#look].
  public @Nullable NodeRecord checkAddresses() {
    var running = worker;
    var here = manager.running();
    var leader = here != null && here.raft().isLeader() ? here : null;
    return running == null ? null : addresses.look(running, leader);
  }

  /// Starts or stops the manager to match the certificate's role.
  ///
  /// @throws IOException if the manager could not be started; try again
  public void follow() throws IOException {
    var certified = tls.identity().subject().role() == NodeRole.NODE_ROLE_MANAGER;
    var dismissed = manager.isRemoved() || (!certified && isSurelyWorker());
    // A demotion that a crash interrupted leaves state without a manager.
    var abandoned = !certified && hasLeftGroup() && manager.hasKeys();
    if (abandoned || group.isSuperseded() || (manager.running() != null && dismissed)) {
      LOG.info("this node is no longer a manager");
      manager.retire();
      if (certified || identityStore.unlockKey() != null) {
        renewer.renewNow();
      }
    } else if (!manager.diskProblem().isEmpty()) {
      manager.startAgainIfWritable();
      if (!manager.diskProblem().isEmpty()) {
        throw new IOException(manager.diskProblem());
      }
      owner.roleMayHaveChanged();
    } else if (!certified || demoted()) {
      group.report("");
    } else if (!manager.serves()) {
      LOG.info("this node becomes a manager");
      manager.join();
    }
  }

  /// Whether this node's record or the managers say that it is a worker. Its certificate alone may
  /// be an old copy, and the manager's state must not be lost for that.
  private boolean isSurelyWorker() {
    return !manager.serves() || hasLeftGroup();
  }

  private boolean hasLeftGroup() {
    var node = lastSeen;
    return demoted() && node != null && !node.hasManagerStatus();
  }

  /// Completes a demotion that is under way: waits until the Raft group has removed this manager,
  /// and then stops it and deletes its state. Doesn't wait if the node was not demoted.
  ///
  /// @return false if the node is demoted, but still in the group after `limit`
  public boolean completeDemotion(Duration limit) throws IOException, InterruptedException {
    // The command that demoted this node may return before the session reports the new role.
    if (!demoted() && !manager.isRemoved() && !group.isWorkerAtLeader() && !demoted()) {
      return true;
    }
    LOG.info("waiting until the other managers have removed this node from the Raft group");
    if (!Wait.upTo(limit)
        .every(Duration.ofMillis(DEMOTION_POLL_MS))
        .until(() -> hasLeftGroup() || manager.isRemoved())) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return !demoted();
    }
    manager.retire();
    return true;
  }

  private boolean demoted() {
    var node = lastSeen;
    return node != null && node.getSpec().getRole() == NodeRole.NODE_ROLE_WORKER;
  }

  /// A connection keeps the certificate it was made with, so new calls need new connections.
  private void renewed() {
    channels.renew();
    var running = manager.running();
    if (running != null) {
      running.certificateChanged();
    }
    reportRoots();
    owner.roleMayHaveChanged();
  }

  /// A rotation of the root waits for this.
  private synchronized void reportRoots() {
    var running = worker;
    if (running != null) {
      running.trusts(tls.identity().trustRoot());
    }
  }

  /// Undoes a failed join.
  public void withdraw() {
    // Only managers may ask for this; `node rm` removes a worker that is down.
    if (tls.identity().subject().role() == NodeRole.NODE_ROLE_MANAGER) {
      group.withdraw();
    }
  }

  /// Records that this node is leaving, so that a restarted daemon finishes it.
  public void giveUp() throws IOException {
    record.change(changed -> changed.setIncomplete(true));
  }

  /// Leaves the swarm: refuses new tasks, stops the running ones for good, and takes a manager out
  /// of the Raft group. [SwarmLeaver] removes tasks that don't end in time.
  public void leave() throws InterruptedException {
    var running = worker;
    var stopped =
        running == null ? CompletableFuture.<Void>completedFuture(null) : running.stopAllTasks();
    var here = manager.running();
    if (here != null) {
      var led = here.raft().isLeader();
      if (group.leave() && led) {
        manager.awaitRemoval();
      }
    }
    try {
      stopped.get(STOP_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      LOG.warn("not all tasks of this node have ended: {}", e.toString());
    }
  }

  @Override
  public void close() {
    renewer.close();
    var running = worker;
    worker = null;
    if (running != null) {
      running.close();
    }
    manager.stop();
    tunnel.close();
    channels.close();
    addresses.close();
  }

  /// Receives the managers' messages from the worker's session.
  private final class Session implements AgentListener {
    private @Nullable String toldKey;
    private @Nullable UpgradeInstaller installer;

    @Override
    public void upgradeOrdered(UpgradeOrder order) {
      if (installer == null) {
        installer = workers.installer();
      }
      // The session has named the leader first.
      installer.follow(order, channels.to(record().getManagers(0)));
    }

    @Override
    public void managersChanged(ManagerList managers) {
      group.update(managers);
      if (group.isSuperseded()) {
        owner.roleMayHaveChanged();
      }
      if (needsOtherKey(managers.getUnlockKeyDigest())
          || !managers.getTrustRoot().equals(tls.identity().trustRoot())) {
        renewer.renewNow();
      }
    }

    /// Roots and unlock key come with a certificate, from the leader. A manager's own replica would
    /// not do: after a restart it passes through former keys.
    private boolean needsOtherKey(String told) {
      // A renewal under way may bring the key that was told before.
      var changed = toldKey != null && !toldKey.equals(told);
      toldKey = told;
      var has = UnlockKey.digest(identityStore.unlockKey());
      var isWorker = demoted() && manager.running() == null;
      return isWorker ? !has.isEmpty() : changed || !has.equals(told);
    }

    @Override
    public void reportWanted(ReportRequest request, Channel leader) {
      Thread.ofVirtual().name("doctor").start(() -> owner.doctor().deliver(request, leader));
    }

    @Override
    public void nodeChanged(Node node) {
      lastSeen = node;
      var wanted = node.getSpec().getRole();
      var has = tls.identity().subject().role();
      if (wanted != has && (wanted == NodeRole.NODE_ROLE_MANAGER || !node.hasManagerStatus())) {
        renewer.renewNow();
      }
      owner.roleMayHaveChanged();
    }

    @Override
    public void leaderIsTooOld() {
      owner.failed(OlderReleaseException.of("the leader"));
    }

    @Override
    public void refused(Status status) {
      owner.refused(String.valueOf(status.getDescription()));
    }
  }
}
