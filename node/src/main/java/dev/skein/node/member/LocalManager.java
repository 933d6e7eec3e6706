package dev.skein.node.member;

import dev.skein.common.time.Wait;
import dev.skein.manager.ManagerNode;
import dev.skein.manager.backup.RepositoryWriter;
import dev.skein.manager.image.outdated.Registries;
import dev.skein.manager.leader.ManagerConfig;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.backup.ResticKeys;
import dev.skein.node.certificate.CertificateRenewer;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.directory.MembershipRecord;
import dev.skein.node.identity.NodeTls;
import dev.skein.node.identity.RootRotationCheck;
import dev.skein.node.process.OpenFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.DataKey;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.SnapshotCodec;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.RaftTls;
import dev.skein.state.ratis.storage.GroupBootstrap;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.state.seal.DataKeyFile;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Starts and stops the manager on this node: the first of a cluster, an additional one, or one
/// that ran here before.
///
/// Only [NodeLifecycle]'s thread calls methods other than the accessors.
public final class LocalManager {

  private static final Wait REMOVAL =
      Wait.upTo(Duration.ofSeconds(10)).every(Duration.ofMillis(20));

  /// Enough for a new segment of the Raft log, and for its first entries.
  private static final int ROOM_BYTES = 8 << 20;

  private final DaemonFiles files;
  private final MembershipRecord record;
  private final NodeTls tls;
  private final CertificateRenewer renewer;
  private final ManagerGroup group;
  private final ManagerOnlyChannel control;
  private final SwarmMember.Owner owner;
  private final RepositoryWriter backups;
  private final Registries registries;
  private final SecureRandom random;
  private volatile @Nullable ManagerNode running;
  private volatile boolean removed;
  private volatile String diskProblem = "";

  /// @param control connected to the manager while it serves
  LocalManager(
      DaemonFiles files,
      MembershipRecord record,
      NodeTls tls,
      CertificateRenewer renewer,
      ManagerGroup group,
      ManagerOnlyChannel control,
      SwarmMember.Owner owner,
      RepositoryWriter backups,
      Registries registries,
      SecureRandom random) {
    this.files = files;
    this.record = record;
    this.tls = tls;
    this.renewer = renewer;
    this.group = group;
    this.control = control;
    this.owner = owner;
    this.backups = backups;
    this.registries = registries;
    this.random = random;
  }

  public static String newRaftId(SecureRandom random) {
    return "m-" + new IdSource(random).next();
  }

  /// Null while none runs.
  public @Nullable ManagerNode running() {
    return running;
  }

  /// Whether the manager belongs to the group. It starts before the group adds it.
  boolean serves() {
    return running != null && record.get().getRole() == NodeRole.NODE_ROLE_MANAGER;
  }

  /// Whether the data keys are on disk. They are deleted after the state.
  boolean hasKeys() {
    return Files.exists(files.keys());
  }

  /// Whether the group has removed the running manager.
  boolean isRemoved() {
    return removed;
  }

  /// Waits until the group has removed this manager, for some seconds at most. A leader that leaves
  /// only hands over: its successor may need this manager's vote to remove it.
  void awaitRemoval() {
    REMOVAL.uninterruptibly().until(() -> removed);
  }

  /// This manager as a member of the Raft group.
  public RaftMember raftMember() {
    var addresses = NodeAddresses.of(record.get());
    return new RaftMember(
        record.get().getRaftId(), addresses.advertiseHost(), addresses.raftPort());
  }

  /// Starts the first manager of a new cluster.
  public void startFirst() throws IOException {
    run(saved(Keyring.generate(random)), List.of(raftMember()));
  }

  /// Starts the only manager of a restored cluster.
  public void startFrom(ClusterState state) throws IOException {
    var keyring = saved(Keyring.generate(random));
    GroupBootstrap.create(
        raftConfig(List.of()),
        new Sealer(keyring, random),
        state.index(),
        out -> SnapshotCodec.write(state, out));
    run(keyring, List.of());
  }

  /// Why the manager that ran here before has not started yet; empty unless it waits for its disk.
  public String diskProblem() {
    return diskProblem;
  }

  /// Works like [#startAgain], unless the disk refuses writes: the manager would fail at once.
  public void startAgainIfWritable() throws IOException {
    if (tryDisk()) {
      startAgain();
      diskProblem = "";
    }
  }

  /// Stops a manager that has failed because its disk refuses writes. [SwarmMember#follow] starts
  /// it again from its files.
  ///
  /// @return false if the disk takes writes, so that the failure has another cause
  public boolean stopIfUnwritable() {
    if (running == null) {
      // A second report of the failure, or one of a manager that has retired meanwhile.
      return !diskProblem.isEmpty();
    }
    if (tryDisk()) {
      return false;
    }
    stop();
    return true;
  }

  /// Whether the disk takes writes. If not, [#diskProblem] says why.
  private boolean tryDisk() {
    var trial = files.root().resolve("write-trial");
    try {
      try {
        Files.write(trial, new byte[ROOM_BYTES]);
      } finally {
        Files.deleteIfExists(trial);
      }
      return true;
    } catch (IOException e) {
      var reason = e instanceof FileSystemException named ? named.getReason() : e.getMessage();
      diskProblem =
          "this node's manager waits until %s takes writes again (%s)"
              .formatted(files.root(), Objects.requireNonNullElse(reason, e.toString()));
      return false;
    }
  }

  /// Restarts the manager that ran here before.
  ///
  /// @throws IOException if its state is damaged or incomplete, or a port is taken
  public void startAgain() throws IOException {
    if (record.get().getRole() == NodeRole.NODE_ROLE_MANAGER) {
      OfflineRaftState.requireState(files.raft());
      if (tls.identity().subject().role() != NodeRole.NODE_ROLE_MANAGER) {
        // The certificate is an old copy, or a demotion was interrupted: the leader knows.
        renewer.renewNow();
      }
    }
    run(files.readKeyring(random), List.of());
  }

  /// Starts a new manager unless one runs, and has the Raft group add it.
  void join() throws IOException {
    if (running == null) {
      var problem = NodeAddresses.of(record.get()).problem(RaftDialer.usesRpcPorts());
      if (!problem.isEmpty()) {
        group.report(problem);
        throw new IOException("cannot become a manager: " + problem);
      }
      startNew();
    }
    // Keep it running even if this fails: the group may count on it already.
    group.enter();
    record.change(changed -> changed.setRole(NodeRole.NODE_ROLE_MANAGER));
    serve();
  }

  /// A retry keeps the first attempt's id: with a new one the group could count the manager twice.
  private void startNew() throws IOException {
    var id = record.get().getRaftId();
    if (id.isEmpty()) {
      id = newRaftId(random);
      files.forgetRaft();
    }
    var welcome = group.prepare(id);
    var keys = new TreeMap<Integer, byte[]>();
    for (DataKey key : welcome.getDataKeysList()) {
      keys.put(key.getId(), key.getKey().toByteArray());
    }
    var keyring = saved(Keyring.of(welcome.getActiveDataKey(), keys));
    var raftId = id;
    record.change(changed -> changed.setRaftId(raftId).setRestoreIndex(welcome.getRestoreIndex()));
    run(keyring, List.of());
  }

  private Keyring saved(Keyring keyring) throws IOException {
    DataKeyFile.save(files.keys(), keyring, files.identityStore().wrappingKey(), random);
    return keyring;
  }

  private void run(Keyring keyring, List<RaftMember> bootstrap) throws IOException {
    renewer.bridge();
    var addresses = NodeAddresses.of(record.get());
    var raft = raftConfig(bootstrap);
    var started =
        new ManagerNode(
            new ManagerConfig(
                record.get().getNodeId(),
                addresses.listenRpc(),
                OpenFiles.here().rpcConnections(),
                raft,
                files.usage(),
                files.alerts(),
                tls.serverCredentials(),
                new RootRotationCheck(tls),
                tls.channelCredentials(),
                owner.audit(),
                SystemClock.WALL,
                SystemClock.STEADY,
                SystemClock.NANOS,
                random),
            keyring,
            backups,
            new ResticKeys(files.resticCache()),
            registries,
            new Events());
    started.start();
    running = started;
    removed = false;
    serve();
  }

  /// A restored swarm is another Raft group. Otherwise surviving managers could overwrite the log
  /// of a new one at a former address.
  private RaftConfig raftConfig(List<RaftMember> bootstrap) {
    var restored = record.get().getRestoreIndex();
    return new RaftConfig(
        record.get().getClusterId() + (restored == 0 ? "" : "@" + restored),
        raftMember(),
        NodeAddresses.of(record.get()).listenHost(),
        files.raft(),
        bootstrap,
        RaftTiming.DEFAULT,
        new RaftTls(tls.keyManager(), tls.managersOnly()),
        RaftConfig.SNAPSHOT_ENTRIES);
  }

  private void serve() {
    var started = running;
    if (started != null && serves()) {
      control.connect(started.leader());
    }
  }

  /// Stops the manager; it can be started again.
  void stop() {
    var stopped = running;
    control.connect(null);
    running = null;
    if (stopped != null) {
      stopped.close();
    }
  }

  /// Stops the manager and deletes its state: this node becomes a worker. A state from before a
  /// restore is set aside first.
  void retire() throws IOException {
    stop();
    diskProblem = "";
    if (group.isSuperseded()) {
      SurvivingNodes.setAside(files, random);
    }
    // Record first: a manager without its state would not start again.
    record.change(changed -> changed.clearRaftId().setRole(NodeRole.NODE_ROLE_WORKER));
    files.forgetRaft();
  }

  private final class Events implements ManagerNode.Owner {
    @Override
    public NodeReport report(ReportRequest request) {
      return owner.doctor().report(request);
    }

    @Override
    public void removed() {
      removed = true;
      owner.roleMayHaveChanged();
    }

    @Override
    public void failed(Throwable cause) {
      owner.failed(cause);
    }
  }
}
