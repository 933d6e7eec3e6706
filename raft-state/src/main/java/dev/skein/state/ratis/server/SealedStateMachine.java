package dev.skein.state.ratis.server;

import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.StateSnapshot;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.commit.ProposalBatch;
import dev.skein.state.ratis.storage.SnapshotFiles;
import dev.skein.state.ratis.storage.SnapshotInstaller;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.function.CheckedConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Ratis' state machine: seals entries on the leader, opens them on the others, feeds the
/// [ReplicatedStateMachine] and takes snapshots without blocking it.
///
/// Ratis calls the apply methods on its updater thread, one at a time, and the notifications on
/// threads that hold its locks; the notifications only go to [Events], which must not block.
public final class SealedStateMachine extends BaseStateMachine {
  /// Events for the node. Called on Ratis' threads.
  public interface Events {
    void applied(ProposalBatch batch, long index, List<?> results);

    /// An entry is committed, stored here and applied.
    void stored(long index);

    void leaderReady(long term);

    void notLeader();

    void leaderChanged(String leader);

    /// The configuration entry at `index` has set the members.
    void configured(long index, List<RaftMember> members);

    /// A configuration entry is committed and stored here.
    void configurationStored(long index);

    void removed();

    void failed(Throwable cause);

    /// A snapshot is durable: the log up to it may be purged.
    void snapshotted(long index);
  }

  private static final Logger LOG = LoggerFactory.getLogger(SealedStateMachine.class);
  private static final int FAILURE_END_SECONDS = 10;

  private final ReplicatedStateMachine machine;
  private final Sealer sealer;
  private final Events events;
  private final int snapshotEntries;
  private final SnapshotFiles files;
  private final ExecutorService snapshotWriter;
  private final AtomicBoolean writing = new AtomicBoolean();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile @Nullable SnapshotInstaller takeover;
  private volatile boolean applyFailed;

  // Owned by Ratis' updater thread.
  private long entriesSinceSnapshot;
  private long bytesSinceSnapshot;
  private volatile long configurationTerm;

  public SealedStateMachine(
      ReplicatedStateMachine machine,
      Sealer sealer,
      Events events,
      int snapshotEntries,
      String name) {
    this.machine = machine;
    this.sealer = sealer;
    this.events = events;
    this.snapshotEntries = snapshotEntries;
    this.files = new SnapshotFiles(sealer);
    this.snapshotWriter =
        Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("raft-snapshot-" + name).factory());
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage)
      throws IOException {
    getLifeCycle()
        .startAndTransition(
            () -> {
              super.initialize(server, group, storage);
              takeover = new SnapshotInstaller(storage.getStorageDir().getRoot().toPath());
              files.init(storage);
              restore();
            },
            IOException.class);
  }

  // A snapshot from the leader has been received completely, and replaces the directory between
  // pause and reinitialize. Ratis leaves the division closed unless the life cycle goes through
  // exactly these states.
  @Override
  public void pause() {
    files.expectSnapshot();
    makeDurable(SnapshotInstaller::syncReceived);
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().transition(LifeCycle.State.STARTING);
    try {
      restore();
    } catch (IOException | RuntimeException e) {
      events.failed(e);
      throw e;
    }
    getLifeCycle().transition(LifeCycle.State.RUNNING);
    LOG.info("took over the leader's snapshot, up to entry {}", getLastAppliedTermIndex());
  }

  /// Makes the leader's snapshot durable before it is acknowledged: from then on the leader counts
  /// this member as having all of it.
  void syncReceipt() {
    makeDurable(SnapshotInstaller::syncReceipt);
  }

  /// How many receipts of the leader's snapshots were made durable.
  public long durableReceipts() {
    SnapshotInstaller known = takeover;
    return known == null ? 0 : known.receipts();
  }

  // A failure stops the node, because a second fsync would succeed without having stored anything.
  private void makeDurable(CheckedConsumer<SnapshotInstaller, IOException> sync) {
    SnapshotInstaller known = takeover;
    if (known == null) {
      return; // Not initialized, so nothing was received.
    }
    try {
      sync.accept(known);
    } catch (ClosedByInterruptException e) {
      throw new UncheckedIOException("cancelled: the leader's snapshot is not taken over", e);
    } catch (IOException e) {
      events.failed(e);
      throw new UncheckedIOException("cannot fsync the leader's snapshot", e);
    }
  }

  private void restore() throws IOException {
    TermIndex at = files.restore(machine);
    if (at != null) {
      setLastAppliedTermIndex(at);
    }
    entriesSinceSnapshot = 0;
    bytesSinceSnapshot = 0;
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return files;
  }

  @Override
  public @Nullable SnapshotInfo getLatestSnapshot() {
    return files.getLatestSnapshot();
  }

  @Override
  public TransactionContext startTransaction(RaftClientRequest request) {
    TransactionContext.Builder context =
        TransactionContext.newBuilder().setStateMachine(this).setClientRequest(request);
    if (!(request.getMessage() instanceof ProposalBatch batch)) {
      return context
          .setLogData(ByteString.EMPTY)
          .build()
          .setException(new IOException("only this process may propose"));
    }
    byte[] sealed = sealer.seal(Sealer.Kind.LOG_ENTRY, ProposalBatch.encode(batch.records()));
    return context
        .setLogData(UnsafeByteOperations.unsafeWrap(sealed))
        .setStateMachineContext(batch)
        .build();
  }

  @Override
  public TransactionContext preAppendTransaction(TransactionContext transaction) {
    if (transaction.getStateMachineContext() instanceof ProposalBatch batch) {
      batch.markAppended();
    }
    return transaction;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    long index = entry.getIndex();
    try {
      ByteString data = entry.getStateMachineLogEntry().getLogData();
      ProposalBatch own =
          transaction.getStateMachineContext() instanceof ProposalBatch batch ? batch : null;
      List<byte[]> records =
          own != null
              ? own.records()
              : ProposalBatch.decode(sealer.open(Sealer.Kind.LOG_ENTRY, data.toByteArray()));
      List<?> results = List.of();
      if (records.isEmpty()) {
        machine.advance(index);
      } else {
        results = machine.apply(index, records);
        if (results.size() != records.size()) {
          throw new IllegalStateException(
              results.size() + " results for " + records.size() + " records at entry " + index);
        }
      }
      updateLastAppliedTermIndex(entry.getTerm(), index);
      events.stored(index);
      if (own != null) {
        events.applied(own, index, results);
      }
      bytesSinceSnapshot += data.size();
      entriesSinceSnapshot++;
      if (entriesSinceSnapshot >= snapshotEntries()
          || bytesSinceSnapshot >= RaftLimits.SNAPSHOT_LOG_BYTES) {
        capture();
      }
      return CompletableFuture.completedFuture(Message.EMPTY);
    } catch (IOException | RuntimeException | Error e) {
      // A replica that skipped an entry would differ from the others for ever.
      IllegalStateException failure =
          new IllegalStateException("cannot apply entry " + index + ": " + e.getMessage(), e);
      applyFailed = true;
      events.failed(failure);
      throw failure;
    }
  }

  /// After an entry has failed, waits until Ratis has closed the group because of that failure.
  ///
  /// If the server is closed before Ratis has seen the failure, its updater thread spins for ever,
  /// waiting for the failed entry to be applied, and the closing never ends (RATIS-2731).
  public void awaitEndAfterFailure() {
    try {
      if (applyFailed && !closed.await(FAILURE_END_SECONDS, TimeUnit.SECONDS)) {
        LOG.warn("Raft has not stopped after an entry could not be applied");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private int snapshotEntries() {
    int asked = machine.snapshotEntries();
    return asked > 0 ? asked : snapshotEntries;
  }

  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    machine.advance(index);
    updateLastAppliedTermIndex(term, index);
    events.stored(index);
    entriesSinceSnapshot++;
  }

  @Override
  public void notifyConfigurationChanged(
      long term, long index, RaftConfigurationProto configuration) {
    configurationTerm = term;
    if (term > 0) { // Else it came with the leader's snapshot, and is not durable yet.
      events.configurationStored(index);
    }
    events.configured(
        index,
        configuration.getPeersList().stream()
            .map(peer -> RaftMember.parse(peer.getId().toStringUtf8(), peer.getAddress()))
            .toList());
  }

  @Override
  public void notifyLeaderReady() {
    // The new leader's first entry, a configuration, has just been applied.
    events.leaderReady(configurationTerm);
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    events.notLeader();
  }

  @Override
  public void notifyLeaderChanged(RaftGroupMemberId self, RaftPeerId leader) {
    events.leaderChanged(leader.toString());
  }

  @Override
  public void notifyServerShutdown(RoleInfoProto role, boolean wholeServer) {
    // A removed member usually misses the entry that removes it, and learns of it when it requests
    // votes; Ratis then shuts down this group only.
    if (!wholeServer) {
      events.removed();
    }
  }

  @Override
  public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto entry) {
    // Ratis' own message only says that the log has failed.
    Throwable reason = cause;
    while (reason.getCause() != null) {
      reason = reason.getCause();
    }
    events.failed(
        new IOException(
            "the log could not be stored%s: %s; check the disk, then start again"
                .formatted(
                    entry == null ? "" : " from entry " + entry.getIndex(),
                    Objects.requireNonNullElse(reason.getMessage(), reason.toString())),
            cause));
  }

  private void capture() {
    if (!writing.compareAndSet(false, true)) {
      return; // The snapshot being written is recent enough.
    }
    entriesSinceSnapshot = 0;
    bytesSinceSnapshot = 0;
    TermIndex at = getLastAppliedTermIndex();
    StateSnapshot snapshot = machine.snapshot();
    try {
      snapshotWriter.execute(() -> write(at, snapshot));
    } catch (RejectedExecutionException closing) {
      writing.set(false);
    }
  }

  private void write(TermIndex at, StateSnapshot snapshot) {
    try {
      files.write(at, snapshot);
      events.snapshotted(at.getIndex());
    } catch (IOException | RuntimeException e) {
      // Nothing is lost: the log stays until a later snapshot succeeds.
      LOG.warn("cannot write the snapshot at entry {}; the next will be tried later", at, e);
    } finally {
      writing.set(false);
    }
  }

  @Override
  public void close() throws IOException {
    closed.countDown();
    snapshotWriter.shutdown();
    stopCacheEviction();
    super.close();
  }

  /// Ratis closes the state machine just before the log, whoever has begun the shutdown.
  private void stopCacheEviction() throws IOException {
    RaftServer server = getServer().getNow(null);
    try {
      if (server != null) {
        RatisInternals.stopCacheEviction(server.getDivision(getGroupId()));
      }
    } catch (ReflectiveOperationException e) {
      throw new IOException("cannot stop the eviction of log segments", e);
    }
  }
}
