package dev.skein.state.ratis.server;

import dev.skein.state.NewerStateException;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftStorageException;
import dev.skein.state.ratis.read.TermService;
import dev.skein.state.ratis.storage.DurabilityMark;
import dev.skein.state.ratis.storage.RaftDirectory;
import dev.skein.state.ratis.storage.RaftLogCheck;
import dev.skein.state.ratis.storage.VoteDurability;
import dev.skein.state.ratis.transport.ConnectionLimiter;
import dev.skein.state.ratis.transport.RaftAcceptor;
import dev.skein.state.seal.SealException;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.net.BindException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.ExitUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts and stops one member's Ratis server, with the parts that guard its files and its port.
/// Start it once and close it once, also if the start has failed.
public final class RatisServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RatisServer.class);

  private final RaftConfig config;
  private final Runnable electing;
  private final RaftPeerId self;
  private final RaftDirectory directory;
  private final TermService terms;
  private final DurabilityMark mark;
  private final VoteDurability votes;
  private final FollowerGuard follower;
  private final FastFailover failover;
  private final @Nullable RaftAcceptor acceptor;
  private final AtomicLong reconnections = new AtomicLong();
  private volatile @Nullable RaftServer server;
  private volatile RaftServer.@Nullable Division division;

  /// Checks and opens the directory.
  ///
  /// @param failure called when the disk fails later
  /// @param electing called when this member may have lost its leader, which Ratis does not report;
  ///   must not block
  /// @throws RaftStorageException if the directory's state must not be served
  public RatisServer(
      RaftConfig config,
      Sealer sealer,
      LongSupplier nanoTime,
      Consumer<IOException> failure,
      Runnable electing)
      throws IOException {
    RaftDialer.install();
    this.config = config;
    this.electing = electing;
    self = RaftPeerId.valueOf(config.self().id());
    directory = RaftDirectory.open(config);
    RaftLogCheck.check(directory, sealer);
    terms =
        new TermService(
            config.self().id(), () -> division, RatisSettings.tls(config.tls()), nanoTime);
    mark = DurabilityMark.open(directory.mark(), failure);
    RaftGroupMemberId member =
        RaftGroupMemberId.valueOf(self, RaftGroupId.valueOf(directory.groupId()));
    follower = new FollowerGuard(() -> division, config.timing().electionMin());
    votes =
        new VoteDurability(
            member, directory.current(), mark, failure, electing, follower::awaitSettledLog);
    failover =
        new FastFailover(() -> division, this::reconnect, config.timing(), FastFailover::probe);
    acceptor =
        config.tls() == null
            ? null
            : new RaftAcceptor(new ConnectionLimiter(RaftLimits.CONNECTIONS_MAX, nanoTime));
  }

  /// Loads the state into `machine`, opens the port and joins the group.
  ///
  /// @param ended set by the caller once this member has failed or is closing
  /// @throws IOException see `RaftNode.start`
  public RaftServer.Division start(SealedStateMachine machine, AtomicBoolean ended)
      throws IOException {
    keepProcessAlive();
    RaftGroupId group = RaftGroupId.valueOf(directory.groupId());
    List<RaftPeer> bootstrap = directory.bootstrap().stream().map(RaftMembership::peer).toList();
    RaftPortGuard peers = new RaftPortGuard(votes, machine, terms, config.tls(), acceptor);
    GrpcServices.Customizer services =
        (builder, types) -> peers.customize(builder.intercept(failover), types);
    try {
      RaftServer built =
          RaftServer.newBuilder()
              .setServerId(self)
              .setThreadGroup(new RatisThreads(self.toString(), ended))
              .setGroup(RaftGroup.valueOf(group, bootstrap))
              .setOption(RaftStorage.StartupOption.RECOVER)
              .setStateMachineRegistry(any -> machine)
              .setProperties(RatisSettings.properties(config, directory))
              .setParameters(RatisSettings.parameters(config, services, follower))
              .build();
      server = built;
      built.start();
      // It reads all collectors' statistics three times a second. RaftHealthWatch notices pauses.
      RatisInternals.stopPauseMonitor(built);
      RaftServer.Division started = built.getDivision(group);
      RatisInternals.stopPollingForCommits(started);
      division = started;
      return started;
    } catch (IOException | ReflectiveOperationException | RuntimeException e) {
      throw startFailure(e);
    }
  }

  /// Ratis' view of this member, once it has started.
  public RaftServer.Division division() {
    return Objects.requireNonNull(division, "started");
  }

  /// Drops the connections to the other members. After a member's absence, gRPC's back-off would
  /// fail the requests for its vote for up to two minutes.
  public void reconnect() {
    reconnections.incrementAndGet();
    electing.run();
    RaftServer.Division member = division();
    IOException reason = new IOException("the connections are renewed");
    for (RaftPeer peer : member.getRaftConf().getAllPeers()) {
      if (!peer.getId().equals(self)) {
        try {
          member.getRaftServer().getServerRpc().handleException(peer.getId(), reason, true);
        } catch (RuntimeException e) {
          LOG.debug("cannot reconnect to {}", peer, e);
        }
      }
    }
  }

  /// Number of calls of [#reconnect].
  public long reconnections() {
    return reconnections.get();
  }

  public FastFailover failover() {
    return failover;
  }

  public TermService terms() {
    return terms;
  }

  public DurabilityMark mark() {
    return mark;
  }

  public VoteDurability votes() {
    return votes;
  }

  @Override
  public void close() {
    RaftServer running = server;
    try {
      if (running != null) {
        running.close();
      }
    } catch (IOException e) {
      LOG.warn("Raft did not close cleanly; the log is safe", e);
    }
    votes.close();
    terms.close();
    if (acceptor != null) {
      acceptor.close();
    }
    mark.close();
  }

  private IOException startFailure(Exception failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof RaftStorageException
          || cause instanceof SealException
          || cause instanceof NewerStateException) {
        return (IOException) cause;
      }
      if (cause instanceof ExitUtils.ExitException) {
        Throwable reason = cause.getCause() == null ? cause : cause.getCause();
        IOException taken =
            new BindException(
                "cannot listen on %s:%d: %s"
                    .formatted(config.listenHost(), config.self().port(), reason.getMessage()));
        taken.initCause(failure);
        return taken;
      }
    }
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return new IOException(
        "cannot start Raft in " + config.directory() + ": " + (cause == null ? failure : cause),
        failure);
  }

  /// Keeps Ratis from ending the whole process when a port is taken or one of its threads dies.
  private static void keepProcessAlive() {
    Thread.UncaughtExceptionHandler ours = Thread.getDefaultUncaughtExceptionHandler();
    ExitUtils.disableSystemExit();
    ExitUtils.setTerminateOnUncaughtException(false);
    Thread.setDefaultUncaughtExceptionHandler(ours);
  }
}
