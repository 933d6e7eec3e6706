package dev.skein.state.ratis.node;

import dev.skein.common.time.Wait;
import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.StoreException;
import dev.skein.state.ratis.LogPosition;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.commit.AppliedRecord;
import dev.skein.state.ratis.commit.GroupCommit;
import dev.skein.state.ratis.commit.GroupCommit.Readiness;
import dev.skein.state.ratis.commit.ProposalBatch;
import dev.skein.state.ratis.read.ReadIndex;
import dev.skein.state.ratis.server.RaftMembership;
import dev.skein.state.ratis.server.RatisServer;
import dev.skein.state.ratis.server.SealedStateMachine;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.net.BindException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A member of the Raft group: replicates records, confirms reads, and tells who leads and who
/// belongs to the group. A [RatisServer] stores the log and talks to the other members.
///
/// Start it once and close it once. In between, any thread may call the other methods; they never
/// block on the network or the disk for longer than handing over an entry. Futures complete on the
/// node's own thread, which must not do long work.
public final class RaftNode implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RaftNode.class);

  private final RaftConfig config;
  private final LongSupplier nanoTime;
  private final LeadershipTracker leadership;
  private final GroupCommit commit;
  private final Sealer sealer;
  private final SealedStateMachine machine;
  private final ExecutorService completions;
  private final ReadIndex reads;
  private final AtomicBoolean ended = new AtomicBoolean();

  // Set by start, in this order.
  private volatile @Nullable RatisServer server;
  private volatile @Nullable RaftMembership membership;
  private volatile RaftServer.@Nullable Division division;
  private volatile @Nullable RaftHealthWatch watch;
  private volatile boolean closed;
  private volatile boolean failed;

  /// Opens nothing yet.
  ///
  /// @param machine fed by this node only
  /// @param keyring the cluster's data keys; a joining member must hold them before it starts
  /// @param random source of nonces
  /// @param nanoTime monotonic clock in nanoseconds
  public RaftNode(
      RaftConfig config,
      ReplicatedStateMachine machine,
      Keyring keyring,
      RaftListener listener,
      SecureRandom random,
      LongSupplier nanoTime) {
    this.config = config;
    this.nanoTime = nanoTime;
    String id = config.self().id();
    this.completions =
        Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("raft-results-" + id).factory());
    this.leadership = new LeadershipTracker(listener, id, this::leads);
    this.commit = new GroupCommit(new EntryLog(), this::notLeader, this::complete);
    this.reads =
        new ReadIndex(
            this::leading,
            this::term,
            this::complete,
            CompletableFuture.delayedExecutor(
                RaftLimits.ASK_ALL_AFTER.toNanos(), TimeUnit.NANOSECONDS, Runnable::run));
    this.sealer = new Sealer(keyring, random);
    this.machine =
        new SealedStateMachine(machine, sealer, new Notices(), config.snapshotEntries(), id);
  }

  /// Checks the directory, loads the state and joins the group. Returns before there is a leader.
  ///
  /// @throws RaftStorageException if the directory's state must not be served; names the file
  /// @throws NewerStateException if a newer program wrote the state
  /// @throws BindException if the port is taken
  /// @throws IOException if the disk fails
  public void start() throws IOException {
    RatisServer opened = new RatisServer(config, sealer, nanoTime, this::fail, this::wakeWatch);
    server = opened;
    RaftServer.Division started;
    try {
      started = opened.start(machine, ended);
    } catch (IOException e) {
      close();
      throw e;
    }
    RaftMembership known = new RaftMembership(started, this::notLeader);
    membership = known;
    division = started;
    leadership.members(started.getRaftConf().getLogEntryIndex(), members());
    RaftHealthWatch looking =
        new RaftHealthWatch(
            opened, known, leadership, commit, config.timing(), nanoTime, this::fail);
    watch = looking;
    looking.start();
  }

  /// Replicates a record. Records proposed at the same time share log entries; the order of one
  /// caller's proposals is kept while this member leads.
  ///
  /// @param record at most [RaftLimits#RECORD_BYTES_MAX] bytes; must not change any more
  /// @return its index and result once a quorum stored it and the local machine applied it; fails
  ///   with a [StoreException], which tells whether the record may have been logged
  public CompletableFuture<AppliedRecord> propose(byte[] record) {
    return submit(record, deadline());
  }

  /// A point for linearizable reads on the leader: every change acknowledged before this call is in
  /// the local machine when the future completes.
  ///
  /// Ratis' own linearizable reads can be stale after a pause of the leader's process. So
  /// [ReadIndex] confirms leadership, or a commit does if no majority answers in time: the barrier
  /// then joins the next log entry, or creates an empty one.
  ///
  /// @return an index that the machine has reached at that point; fails with a [StoreException]
  public CompletableFuture<Long> readBarrier() {
    long deadline = deadline();
    if (readiness() != Readiness.READY) {
      return commitBarrier(deadline);
    }
    return reads
        .confirm()
        .thenCompose(confirmed ->
            confirmed
                ? CompletableFuture.completedFuture(appliedIndex())
                : commitBarrier(deadline));
  }

  private CompletableFuture<Long> commitBarrier(long deadlineNanos) {
    return submit(null, deadlineNanos).thenApply(AppliedRecord::index);
  }

  private CompletableFuture<AppliedRecord> submit(byte @Nullable [] record, long deadlineNanos) {
    CompletableFuture<AppliedRecord> applied = commit.submit(record, deadlineNanos);
    wakeWatch();
    return applied;
  }

  private void wakeWatch() {
    RaftHealthWatch looking = watch;
    if (looking != null) {
      looking.wake();
    }
  }

  /// The leader's id, if known.
  public Optional<String> leader() {
    RaftServer.Division running = division;
    return running == null
        ? Optional.empty()
        : Optional.ofNullable(RaftMembership.name(running.getInfo().getLeaderId()));
  }

  /// The current term, 0 before the first election.
  public long term() {
    RaftServer.Division running = division;
    return running == null ? 0 : running.getInfo().getCurrentTerm();
  }

  /// Whether this member leads and its machine has caught up. May be outdated when it returns: only
  /// a commit proves leadership.
  public boolean isLeader() {
    return readiness() == Readiness.READY;
  }

  /// The last index that the local machine has applied, -1 if none.
  public long appliedIndex() {
    return machine.getLastAppliedTermIndex().getIndex();
  }

  /// The last entry of this member's log, committed or not. Empty while the log is closed or there
  /// is no entry.
  public Optional<LogPosition> lastEntry() {
    RaftServer.Division running = division;
    try {
      return Optional.ofNullable(running)
          .map(member -> member.getRaftLog().getLastEntryTermIndex())
          .or(() ->
              Optional.ofNullable(machine.getLatestSnapshot()).map(SnapshotInfo::getTermIndex))
          .map(last -> new LogPosition(last.getTerm(), last.getIndex()));
    } catch (IllegalStateException logClosed) {
      return Optional.empty();
    }
  }

  /// The members of the current configuration.
  public List<RaftMember> members() {
    RaftMembership known = membership;
    return known == null ? List.of() : known.members();
  }

  /// The members and their status.
  public List<PeerStatus> peers() {
    RaftMembership known = membership;
    return known == null ? List.of() : known.peers();
  }

  /// Adds a member that was started with an empty bootstrap list; completes when it has caught up
  /// and votes. Leader only; one change at a time.
  public CompletableFuture<Void> addPeer(RaftMember member) {
    RaftMembership known = membership;
    return known == null ? CompletableFuture.failedFuture(notLeader()) : known.add(member);
  }

  /// Removes a member, this one included. Refused when the remaining members that answer would be
  /// no quorum. Leader only; one change at a time.
  public CompletableFuture<Void> removePeer(String id) {
    RaftMembership known = membership;
    return known == null ? CompletableFuture.failedFuture(notLeader()) : known.remove(id);
  }

  /// Hands leadership to another member. Leader only.
  public CompletableFuture<Void> transferLeadership(String id) {
    RaftMembership known = membership;
    return known == null
        ? CompletableFuture.failedFuture(notLeader())
        : known.transfer(id, config.timing().proposal());
  }

  /// Receipts of the leader's snapshots made durable so far.
  long durableReceipts() {
    return machine.durableReceipts();
  }

  /// Stops: proposals without an outcome fail, leadership is lost, files are closed. Hand over
  /// leadership first to spare the group an election. Waits for [RaftLimits#CLOSING_MAX] at most,
  /// and then reports a failure: the files stay locked until the process exits.
  @Override
  public void close() {
    ended.set(true);
    closed = true;
    RaftHealthWatch looking = watch;
    if (looking != null) {
      looking.close();
    }
    commit.close("the manager is stopping");
    machine.awaitEndAfterFailure();
    RatisServer opened = server;
    if (opened != null) {
      closeWithinLimit(opened);
    }
    leadership.close();
    completions.shutdown();
  }

  /// Ratis' own waits for its threads have no limit, or one of a day (RATIS-2731, RATIS-2733).
  private void closeWithinLimit(RatisServer opened) {
    Thread closer =
        Thread.ofPlatform().daemon().name("raft-close-" + config.self().id()).start(opened::close);
    try {
      Wait.upTo(RaftLimits.CLOSING_MAX)
          .every(Duration.ofMillis(1), RaftLimits.WATCH_INTERVAL)
          .on(nanoTime)
          .uninterruptibly()
          .require(
              "Raft to apply the committed entries and close its log", () -> !closer.isAlive());
    } catch (IOException e) {
      IOException failure =
          new IOException(e.getMessage() + "; check the disk, then restart the daemon");
      failure.setStackTrace(closer.getStackTrace());
      LOG.error("this manager did not stop", failure);
      leadership.failed(failure);
    }
  }

  /// The monotonic clock of this member, in nanoseconds.
  public long nanoTime() {
    return nanoTime.getAsLong();
  }

  private long deadline() {
    return nanoTime.getAsLong() + config.timing().proposal().toNanos();
  }

  private Readiness readiness() {
    RaftServer.Division running = division;
    if (running == null || closed || failed) {
      return Readiness.NOT_LEADER;
    }
    DivisionInfo info = running.getInfo();
    if (!info.isLeader()) {
      return Readiness.NOT_LEADER;
    }
    return info.isLeaderReady() ? Readiness.READY : Readiness.SOON;
  }

  private ReadIndex.@Nullable Leading leading() {
    RaftServer.Division running = division;
    if (running == null) {
      return null;
    }
    long term = term();
    RaftConfiguration configuration = running.getRaftConf();
    if (readiness() != Readiness.READY || term() != term) {
      return null;
    }
    List<Set<RaftMember>> voters =
        Stream.of(configuration.getCurrentPeers(), configuration.getPreviousPeers())
            .filter(peers -> !peers.isEmpty())
            .map(peers -> peers.stream().map(RaftMembership::member).collect(Collectors.toSet()))
            .toList();
    return new ReadIndex.Leading(term, config.self().id(), voters);
  }

  private CompletableFuture<Long> term(RaftMember member) {
    return server().terms().term(member);
  }

  /// Only once this node has started.
  public RatisServer server() {
    return Objects.requireNonNull(server, "started");
  }

  private boolean leads(long term) {
    RaftServer.Division running = division;
    return running != null
        && !closed
        && running.getInfo().isAlive()
        && running.getInfo().isLeader()
        && running.getInfo().getCurrentTerm() == term;
  }

  private StoreException notLeader() {
    String hint = leader().filter(id -> !id.equals(config.self().id())).orElse(null);
    return new StoreException.NotLeaderException(hint);
  }

  private void complete(Runnable task) {
    try {
      completions.execute(task);
    } catch (RejectedExecutionException closing) {
      task.run();
    }
  }

  private void fail(Throwable cause) {
    if (!failed && !closed) {
      ended.set(true);
      failed = true;
      LOG.error("this manager stops serving", cause);
      commit.close("this manager failed: " + cause.getMessage());
      leadership.failed(cause);
    }
  }

  /// Hands entries to Ratis, in this process and on the calling thread.
  private final class EntryLog implements GroupCommit.Log {
    private final ClientId client = ClientId.randomId();
    private final AtomicLong callIds = new AtomicLong();

    @Override
    public Readiness readiness() {
      return RaftNode.this.readiness();
    }

    @Override
    public void append(ProposalBatch batch) {
      RaftServer.Division running = division;
      if (running == null) {
        commit.finished(batch, notLeader());
        return;
      }
      RaftClientRequest request =
          RaftClientRequest.newBuilder()
              .setClientId(client)
              .setServerId(running.getId())
              .setGroupId(running.getMemberId().getGroupId())
              .setCallId(callIds.incrementAndGet())
              .setMessage(batch)
              .setType(RaftClientRequest.writeRequestType())
              .build();
      try {
        // The server's own method would switch to another thread and could change the order.
        var _ =
            ((RaftClientAsynchronousProtocol) running)
                .submitClientRequestAsync(request)
                .whenCompleteAsync(
                    (reply, failure) -> commit.finished(batch, failure(reply, failure)),
                    RaftNode.this::complete);
      } catch (IOException | RuntimeException e) {
        commit.finished(batch, e);
      }
    }

    private @Nullable Throwable failure(@Nullable RaftClientReply reply, @Nullable Throwable e) {
      if (reply == null) {
        return e;
      }
      if (reply.isSuccess()) {
        return null;
      }
      return reply.getException() instanceof NotLeaderException
          ? notLeader()
          : reply.getException();
    }
  }

  /// Passes on the state machine's events.
  private final class Notices implements SealedStateMachine.Events {
    @Override
    public void applied(ProposalBatch batch, long index, List<?> results) {
      commit.applied(batch, index, results);
    }

    @Override
    public void stored(long index) {
      server().mark().entry(index);
    }

    @Override
    public void leaderReady(long term) {
      leadership.ready(term);
      complete(commit::drain);
    }

    @Override
    public void notLeader() {
      leadership.lost();
      wakeWatch();
      complete(commit::drain);
    }

    @Override
    public void leaderChanged(String leader) {
      leadership.leader(leader);
    }

    @Override
    public void configurationStored(long index) {
      server().mark().configuration(index);
    }

    @Override
    public void configured(long index, List<RaftMember> members) {
      leadership.members(index, members);
      server().terms().retain(members);
    }

    @Override
    public void removed() {
      leadership.removed();
    }

    @Override
    public void failed(Throwable cause) {
      fail(cause);
    }

    @Override
    public void snapshotted(long index) {
      RaftServer.Division running = division;
      if (running != null) {
        // If this fails, the next purge removes the entries.
        var _ = running.getRaftLog().purge(index);
      }
    }
  }
}
