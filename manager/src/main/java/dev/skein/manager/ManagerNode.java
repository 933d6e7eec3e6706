package dev.skein.manager;

import dev.skein.manager.access.plan.OwnerSweeper;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.signon.SignOnService;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.access.token.TokenSweeper;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.alert.control.AlertService;
import dev.skein.manager.alert.notify.AlertSource;
import dev.skein.manager.alert.notify.LeaderAlerts;
import dev.skein.manager.alert.notify.LeaderlessAlerts;
import dev.skein.manager.alert.notify.Notifier;
import dev.skein.manager.alert.send.AlertMessages;
import dev.skein.manager.alert.send.ChannelSender;
import dev.skein.manager.backup.BackupScheduler;
import dev.skein.manager.backup.RepositoryWriter;
import dev.skein.manager.capacity.report.CapacityService;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.capacity.usage.UsageCollector;
import dev.skein.manager.control.ControlService;
import dev.skein.manager.dashboard.DashboardService;
import dev.skein.manager.image.outdated.OutdatedImageService;
import dev.skein.manager.image.outdated.Registries;
import dev.skein.manager.image.outdated.UpdateChecker;
import dev.skein.manager.image.service.ImageRecordsService;
import dev.skein.manager.image.transfer.TransferService;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.leader.ManagerConfig;
import dev.skein.manager.member.AuditTrailService;
import dev.skein.manager.member.CertificateAuthorityService;
import dev.skein.manager.member.DemotionReconciler;
import dev.skein.manager.member.MembershipReconciler;
import dev.skein.manager.member.MembershipService;
import dev.skein.manager.member.RaftMetrics;
import dev.skein.manager.member.WitnessHandOver;
import dev.skein.manager.migration.MigrationInterceptor;
import dev.skein.manager.migration.MigrationRoutine;
import dev.skein.manager.plan.loop.ControlLoop;
import dev.skein.manager.plan.loop.LoopMetrics;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.query.ClusterMetrics;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.query.support.DoctorReportBroker;
import dev.skein.manager.query.support.NodeCheckService;
import dev.skein.manager.route.acme.AcmeReconciler;
import dev.skein.manager.route.certificate.CertificateReconciler;
import dev.skein.manager.route.query.AuthenticatorProbe;
import dev.skein.manager.route.query.RouteAnswerCounter;
import dev.skein.manager.rpc.CallThreads;
import dev.skein.manager.rpc.ChangeId;
import dev.skein.manager.rpc.LeaderChannel;
import dev.skein.manager.rpc.LeaderLocator;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.RpcAcceptor;
import dev.skein.manager.rpc.auth.CallAudit;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.rpc.auth.NodeStreamRevoker;
import dev.skein.manager.rpc.auth.ReplicatedRoster;
import dev.skein.manager.service.autoscale.Autoscaler;
import dev.skein.manager.session.DispatcherService;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.manager.session.log.LogBroker;
import dev.skein.manager.singleton.lease.LeaseGrants;
import dev.skein.manager.singleton.lease.SingletonLeaseService;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.stack.GeneratedSecretSweeper;
import dev.skein.manager.stack.StackVolumeSweeper;
import dev.skein.manager.upgrade.UpgradeService;
import dev.skein.manager.volume.backup.RepositoryChecker;
import dev.skein.manager.volume.backup.RepositoryKeyReconciler;
import dev.skein.manager.volume.backup.RepositoryKeys;
import dev.skein.manager.volume.backup.VolumeBackupService;
import dev.skein.manager.volume.lease.LeaseService;
import dev.skein.manager.volume.service.ClusterVolumeService;
import dev.skein.manager.volume.service.CopyNodeSelector;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.LastKnown;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.ratis.node.RaftStore;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.state.ratis.transport.ConnectionLimiter;
import dev.skein.state.seal.Keyring;
import io.grpc.BindableService;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerBuilder;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A manager: its copy of the replicated state, its RPC servers and, while it leads, the leader's
/// duties.
public final class ManagerNode implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(ManagerNode.class);
  private static final int CLOSE_SECONDS = 2;

  /// Concurrent calls per connection. A manager forwards all its clients' calls over a single one.
  private static final int CONNECTION_CALLS_MAX = 1_000;

  /// Idle time before a keep-alive ping. Without pings, the connection of a vanished machine would
  /// stay open for hours.
  private static final int IDLE_PROBE_SECONDS = 30;

  /// Callbacks to the manager's owner, on one of the manager's threads.
  public interface Owner {
    /// The manager was removed from the Raft group: close it and delete its state.
    void removed();

    /// This node's findings or files. May block for some seconds.
    NodeReport report(ReportRequest request);

    /// The manager could not store or apply an entry, or a planner failed: close it, or end the
    /// process.
    void failed(Throwable cause);
  }

  private final ManagerConfig config;
  private final Owner owner;
  private final ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
  private final RaftStore store;
  private final RaftNode raft;
  private final ReplicatedRoster roles;
  private final NodeStreamRevoker streams;
  private final RpcAcceptor acceptor;
  private final ManagerChannels channels;
  private final LeaderChannel leader;
  private final EventLog events;
  private final ProblemTracker problems;

  /// Runs whether this manager leads or not.
  private final Notifier quorumNotifier;

  private final DashboardService views;
  private final DispatcherService dispatcher;
  private final LoopMetrics planning;
  private final CallAudit callAudit;
  private final AuditTrailService auditTrail;
  private final UsageCollector usage;
  private final MigrationRoutine migration;
  private final List<BindableService> services;

  private final LeaderlessTimer leaderAbsence;

  private volatile boolean hasHadLeader;
  private @Nullable Server remote;
  private @Nullable Server local;
  private @Nullable ManagedChannel localChannel;

  /// Creates a stopped manager.
  public ManagerNode(
      ManagerConfig config,
      Keyring keyring,
      RepositoryWriter backups,
      RepositoryKeys repositoryKeys,
      Registries registries,
      Owner owner) {
    this.config = config;
    this.owner = owner;
    this.leaderAbsence = new LeaderlessTimer(config.steadyClock());
    var machine = new ClusterStateMachine();
    this.raft =
        new RaftNode(
            config.raft(), machine, keyring, new Role(), config.random(), config.nanoTime());
    this.store = new RaftStore(raft, machine);
    this.roles =
        new ReplicatedRoster(store, raft::isLeader, () -> !hasHadLeader, () -> onDisk(keyring));
    this.streams = new NodeStreamRevoker(store, roles);
    this.acceptor =
        new RpcAcceptor(
            new ConnectionLimiter(config.connectionsMax(), config.nanoTime()),
            new InetSocketAddress(config.raft().listenHost(), config.raft().self().port()));
    this.channels = new ManagerChannels(config.client());
    this.leader = new LeaderChannel(new LeaderLocator(this::leaderNow), calls, config.nanoTime());
    var ids = new IdSource(config.random());
    leader.identifyChanges(store::state, ids::next);
    var roster = new MembershipReconciler(store, raft, config.clock(), calls);
    var logs = new LogBroker(ids, config.clock());
    events = new EventLog(store, config.clock());
    var stats = new ClusterStats(config.steadyClock());
    problems =
        new ProblemTracker(store, stats::fresh, raft::peers, config.clock(), config.nanoTime());
    var answers = new RouteAnswerCounter(config.steadyClock());
    stats.onMeasured(answers::add);
    var authenticators = new AuthenticatorProbe(store, config.steadyClock());
    problems.useAnswers(() -> {
      answers.forgetOutages(ProblemRecords.stored(store.state()));
      return answers.current().withUnguarded(authenticators.open());
    });
    var mutations =
        new MutationExecutor(
            store, new Admission(raft::peers, config.random()), config.clock(), calls);
    callAudit = new CallAudit(config.audit(), store::state);
    auditTrail = new AuditTrailService(config.nodeId(), config.audit(), store, channels, leader);
    usage = new UsageCollector(config, store, channels);
    planning = new LoopMetrics(config.nanoTime());
    dispatcher =
        new DispatcherService(
            config.nodeId(),
            store,
            ids,
            config.steadyClock(),
            this::leaderAddress,
            logs,
            stats,
            leaderAbsence::takeover);
    problems.useProgress(dispatcher::volumeProgress);
    var questions = new VolumeQueries(dispatcher::send, ids);
    var execs = new ExecBroker(store::state, dispatcher::send, new CopyNodeSelector(questions));
    var upgrades =
        new UpgradeService(config, store, mutations, raft::peers, roster::lead, dispatcher::send);
    var alertSender = new ChannelSender(System.getenv());
    Function<AlertSource, Notifier> notifier =
        source ->
            new Notifier(
                store,
                source,
                alertSender,
                calls,
                () -> AlertMessages.blank(store.state(), ids.next(), config.clock().instant()),
                config.clock(),
                config.steadyClock());
    quorumNotifier =
        notifier.apply(
            new LeaderlessAlerts(
                store,
                config.nodeId(),
                () -> raft.leader().isPresent(),
                config.alerts(),
                config.clock()));
    var steadyClock = config.steadyClock();
    var grants = new LeaseGrants(_ -> steadyClock.instant());
    var updates = new UpdateChecker(registries, calls, steadyClock);
    List<LeaderRoutine> duties =
        List.of(
            new Planning(ids, grants),
            stats,
            answers,
            authenticators,
            dispatcher,
            problems,
            notifier.apply(new LeaderAlerts(store, problems, updates, config.clock())),
            execs,
            upgrades,
            usage.recording(stats),
            new DemotionReconciler(store, roster),
            new WitnessHandOver(store, config.nodeId(), raft::peers, roster),
            new TokenSweeper(store, config.clock()),
            new CertificateReconciler(store, config.clock(), config.random()),
            new AcmeReconciler(store, dispatcher::awaitRouting, System.getenv(), config.clock()),
            new BackupScheduler(store, config.nodeId(), backups, config.clock(), config.random()),
            new StackVolumeSweeper(store, questions),
            new OwnerSweeper(store, questions, config.clock()),
            new GeneratedSecretSweeper(store, questions, config.clock()),
            new RepositoryKeyReconciler(store, repositoryKeys, config.nodeId(), config.clock()),
            new RepositoryChecker(store, questions, config.nodeId(), config.clock()),
            new Autoscaler(store, mutations, stats, config.steadyClock()),
            new Serving());
    migration =
        new MigrationRoutine(
            config.nodeId(),
            store,
            config.clock(),
            MigrationRoutine.NODES_WAIT,
            duties,
            owner::failed);
    var reports = new DoctorReportBroker(config.nodeId(), owner::report, dispatcher::send, ids);
    var images = new ImageRecordsService(store, mutations, config.clock());
    var tokens = new TokenService(store, mutations, config.random(), config.clock());
    views = new DashboardService(store, raft::peers, events, stats, problems, config.clock());
    this.services =
        List.of(
            images,
            images.forNodes(),
            new OutdatedImageService(store, updates),
            reports,
            questions,
            new VolumeBackupService(
                store, mutations, questions, repositoryKeys, config.nodeId(), ids, config.clock()),
            new ClusterVolumeService(
                store, mutations, questions, dispatcher::volumeProgress, ids, config.clock()),
            new LeaseService(store, config.clock()),
            new SingletonLeaseService(store, grants, config.clock()),
            new NodeCheckService(raft, reports, config.clock()),
            new CertificateAuthorityService(
                store, raft::isLeader, leader, config.clock(), config.random()),
            upgrades,
            upgrades.forNodes(),
            new MembershipService(store, raft, roster, keyring, leader),
            dispatcher,
            execs,
            execs.relay(),
            usage.service(),
            new CapacityService(store, usage.store(), questions, mutations, ids, config.clock()),
            new TransferService(store::state, raft::isLeader, execs::debugImages),
            auditTrail,
            new AlertService(store, mutations, alertSender, problems::current, ids, config.clock()),
            tokens,
            new SignOnService(store, tokens, System.getenv(), config.clock()),
            views,
            new ControlService(
                store,
                mutations,
                raft::peers,
                roster::lead,
                events,
                logs::logs,
                stats,
                problems,
                questions,
                ids,
                config.clock(),
                calls));
  }

  /// Loads the state, joins the Raft group and starts to serve. Doesn't wait for a leader.
  ///
  /// @throws IOException if the state must not be served, the disk fails or a port is taken
  public void start() throws IOException {
    try {
      raft.start();
      local =
          serve(
              InProcessServerBuilder.forName(localName()),
              CallerInterceptor.forLocalCalls(config.nodeId()));
      localChannel = InProcessChannelBuilder.forName(localName()).executor(calls).build();
      remote = serveOthers();
      usage.start();
      quorumNotifier.begin();
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private Server serveOthers() throws IOException {
    try {
      return serve(
          acceptor
              .guard(NettyServerBuilder.forAddress(config.listen(), config.server()))
              .maxInboundMessageSize(ManagerChannels.MESSAGE_BYTES_MAX)
              .flowControlWindow(ManagerChannels.WINDOW_BYTES)
              .maxConcurrentCallsPerConnection(CONNECTION_CALLS_MAX)
              .keepAliveTime(IDLE_PROBE_SECONDS, TimeUnit.SECONDS)
              .permitKeepAliveTime(5, TimeUnit.SECONDS)
              .permitKeepAliveWithoutCalls(true)
              .intercept(streams)
              .intercept(config.rootCheck()),
          CallerInterceptor.forRemoteCalls(roles, config.clock()).recording(callAudit));
    } catch (IOException e) {
      var reason = e.getCause() == null ? e : e.getCause();
      var taken =
          new BindException("cannot listen on " + config.listen() + ": " + reason.getMessage());
      taken.initCause(e);
      throw taken;
    }
  }

  private Server serve(ServerBuilder<?> builder, CallerInterceptor callers) throws IOException {
    services.forEach(builder::addService);
    // Only the leader knows whether a certificate is still a manager's.
    var threads =
        new CallThreads(
            ControlService.NON_BLOCKING,
            (call, headers) -> raft.isLeader() && callers.isFromManager(call, headers),
            calls);
    return builder
        .directExecutor()
        .callExecutor(threads)
        .intercept(new MigrationInterceptor(migration, raft::isLeader))
        .intercept(ChangeId.reading())
        .intercept(callers.resolving(store, config.clock()))
        .build()
        .start();
  }

  private String localName() {
    return "manager-" + config.raft().self().id();
  }

  public ClusterStore store() {
    return store;
  }

  /// Whether this manager's replica has the lease of any singleton.
  public boolean hasSingletonLeases() {
    return !LeaseHolders.all(store.state()).isEmpty();
  }

  public AuditTrailService auditTrail() {
    return auditTrail;
  }

  public RaftNode raft() {
    return raft;
  }

  /// Reports this manager and, if it leads, the cluster. On any thread; needs no quorum.
  public void report(Metrics metrics) {
    RaftMetrics.report(metrics, raft, store.state(), config.raft().directory());
    store.report(metrics);
    planning.report(metrics);
    callAudit.report(metrics);
    dispatcher.report(metrics);
    if (raft.isLeader()) {
      ClusterMetrics.report(metrics, store.state(), config.clock().instant());
      ClusterMetrics.problems(metrics, problems.current());
    }
  }

  /// Returns the lost quorum and the stored problems, as the current caller may see them. Returns
  /// null unless this manager has had no leader for longer than an election takes.
  public @Nullable ProblemList problemsWithoutQuorum() {
    var length = leaderAbsence.length();
    if (length.compareTo(LeaderlessTimer.LONG) < 0) {
      return null;
    }
    var scope = ReadScope.current(store.state());
    var now = config.clock().instant();
    var all = ProblemFinder.withoutQuorum(scope.state(), config.nodeId(), now.minus(length), now);
    return Problems.list(scope.shown(all));
  }

  /// A channel to the current leader.
  public Channel leader() {
    return leader;
  }

  /// The way to this manager within the process; null unless it leads.
  public @Nullable Channel whileLeading() {
    return raft.isLeader() ? localChannel : null;
  }

  /// Summarizes this manager's own state for the current caller.
  public LastKnown lastKnown() throws Rejection {
    return views.lastKnown(problemsWithoutQuorum());
  }

  /// Whether the replicated state lists this node as a manager with its current Raft id.
  public boolean isAdmitted() {
    var node = store.state().node(config.nodeId());
    return node != null && node.getManagerStatus().getRaftId().equals(config.raft().self().id());
  }

  private ClusterState onDisk(Keyring keyring) throws IOException {
    var machine = new ClusterStateMachine();
    OfflineRaftState.readStored(config.raft().directory(), machine, keyring);
    return machine.state();
  }

  /// Must be called when this node has a new certificate: new calls to other managers then use new
  /// connections.
  public void certificateChanged() {
    channels.renew();
  }

  private @Nullable Channel leaderNow() {
    if (raft.isLeader()) {
      return localChannel;
    }
    var address = leaderAddress();
    return address == null ? null : channels.to(address);
  }

  /// `host:port` of the leader's RPC server; null if unknown or if this manager leads.
  private @Nullable String leaderAddress() {
    var id = raft.leader().orElse("");
    if (id.isEmpty() || id.equals(config.raft().self().id())) {
      return null;
    }
    for (var node : store.state().nodes().values()) {
      if (node.getManagerStatus().getRaftId().equals(id)) {
        return node.getManagerStatus().getAddr();
      }
    }
    return null;
  }

  /// Stops serving. Tasks on workers keep running.
  @Override
  public void close() {
    if (raft.isLeader()) {
      handOver();
    }
    quorumNotifier.end();
    stop(remote);
    stop(local);
    if (localChannel != null) {
      localChannel.shutdownNow();
    }
    streams.close();
    events.close();
    raft.close();
    usage.close();
    acceptor.close();
    channels.close();

    calls.shutdownNow();
  }

  /// Transfers leadership to a reachable manager, which saves the cluster an election.
  public void handOver() {
    raft.peers().stream()
        .filter(peer -> !peer.leader() && Boolean.TRUE.equals(peer.reachable()))
        .findFirst()
        .ifPresent(peer -> {
          try {
            raft.transferLeadership(peer.member().id()).get(CLOSE_SECONDS, TimeUnit.SECONDS);
          } catch (ExecutionException | TimeoutException e) {
            LOG.info("leadership was not handed over: {}", e.getMessage());
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        });
  }

  private static void stop(@Nullable Server server) {
    if (server != null) {
      server.shutdownNow();
    }
  }

  /// Runs the control loop, a new one each time this manager becomes the leader.
  private final class Planning implements LeaderRoutine {

    private final IdSource ids;
    private final LeaseGrants grants;
    private @Nullable ControlLoop loop;

    Planning(IdSource ids, LeaseGrants grants) {
      this.ids = ids;
      this.grants = grants;
    }

    @Override
    public void begin() {
      loop =
          new ControlLoop(
              store,
              () -> Planners.create(ids, grants),
              config.clock(),
              config.nanoTime(),
              planning,
              owner::failed);
      loop.start(leaderAbsence.followsStandstill());
    }

    @Override
    public void end() {
      if (loop != null) {
        loop.close();
        loop = null;
      }
    }
  }

  /// Begins last, because the other routines ask how long there was no leader.
  private final class Serving implements LeaderRoutine {
    @Override
    public void begin() {
      leaderAbsence.end("");
      leader.leaderChanged();
    }

    @Override
    public void end() {}
  }

  private final class Role implements RaftListener {

    @Override
    public void becameLeader(long term) {
      LOG.info("this manager leads (term {})", term);
      migration.begin();
    }

    @Override
    public void lostLeadership(long term) {
      LOG.info("this manager no longer leads (term {})", term);
      migration.end();
      // The absence begins now, whatever was heard while this manager led.
      leaderAbsence.end("");
      leaderAbsence.begin();
      leader.leaderChanged();
    }

    @Override
    public void leaderChanged(@Nullable String id) {
      if (id != null) {
        hasHadLeader = true;
        views.leaderIs(id);
      }
      if (id == null) {
        leaderAbsence.begin();
      } else if (!id.equals(config.raft().self().id())) {
        leaderAbsence.end(id);
      }
      leader.leaderChanged();
    }

    @Override
    public void removed() {
      owner.removed();
    }

    @Override
    public void failed(Throwable cause) {
      owner.failed(cause);
    }
  }
}
