package dev.skein.state.ratis.server;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftLimits;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.IOUtils;
import org.jspecify.annotations.Nullable;

/// Passes the leader's entries and snapshots to Ratis, so that a follower acknowledges and applies
/// only what it has stored. `docs/internals/ratis.md` lists the defects that make this necessary.
///
/// Ratis checks a request under its lock, changes the log after releasing it, and writes to the
/// disk later still. So requests change the log one at a time here, and an acknowledgement waits
/// for the flush. Only the caller's thread, which belongs to its gRPC stream, ever blocks.
/// Thread-safe.
final class FollowerGuard {
  private static final long NO_COMMIT = RaftLog.INVALID_LOG_INDEX;

  private final Supplier<RaftServer.@Nullable Division> division;
  private final Duration patience;
  private final FlushWaiters flushes = new FlushWaiters();
  private final AtomicLong queuedBytes = new AtomicLong();
  private final ReentrantLock changing = new ReentrantLock();

  /// The last truncation that was queued. Until it has run, the flush index counts the entries that
  /// it removes. Set under `changing`.
  private volatile CompletableFuture<?> truncation = CompletableFuture.completedFuture(null);

  /// @param division of this member, null before it has started
  /// @param patience the longest wait for another request or for the disk; the leader then retries
  FollowerGuard(Supplier<RaftServer.@Nullable Division> division, Duration patience) {
    this.division = division;
    this.patience = patience;
  }

  CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto received)
      throws IOException {
    RaftServer.Division member = member();
    // Without a previous entry, Ratis takes one entry more for matching than it was sent.
    AppendEntriesRequestProto request =
        received.hasPreviousLog() ? received : withoutCommit(received);
    if (isInConfiguration(member)) {
      return append(member, request);
    }
    // The leader starts a new member's election timer before it sends the configuration with that
    // member. If the timer ran out in between, the member would conclude that it was removed.
    var reply = append(member, request.toBuilder().setInitializing(true).build());
    if (isInConfiguration(member) && !request.getInitializing()) {
      var _ = deliver(member, withoutCommit(request).toBuilder().clearEntries().build());
    }
    return reply;
  }

  private static boolean isInConfiguration(RaftServer.Division member) {
    return member.getRaftConf().getPeer(member.getId()) != null;
  }

  private CompletableFuture<AppendEntriesReplyProto> append(
      RaftServer.Division member, AppendEntriesRequestProto request) throws IOException {
    if (request.getEntriesCount() == 0) {
      return heartbeat(member, request).thenApply(reply -> withMatchIndex(member, request, reply));
    }
    follow(member, request.getServerRequest(), request.getLeaderTerm());
    awaitSpaceInQueue(member.getRaftLog());
    lock();
    try {
      return appendEntries(member, request);
    } finally {
      changing.unlock();
    }
  }

  /// Never waits. If the log is being changed, a later request brings the commit index again.
  private CompletableFuture<AppendEntriesReplyProto> heartbeat(
      RaftServer.Division member, AppendEntriesRequestProto request) throws IOException {
    if (request.getLeaderCommit() <= member.getRaftLog().getLastCommittedIndex()) {
      return deliver(member, request);
    }
    follow(member, request.getServerRequest(), request.getLeaderTerm());
    if (!changing.tryLock()) {
      return deliver(member, withoutCommit(request));
    }
    try {
      return deliver(member, isTruncated() ? request : withoutCommit(request));
    } finally {
      changing.unlock();
    }
  }

  /// Acknowledges a heartbeat's previous entry if that is stored. A leader does not send an entry
  /// again whose acknowledgement was lost, and a new leader would wait for its first one for ever.
  private AppendEntriesReplyProto withMatchIndex(
      RaftServer.Division member,
      AppendEntriesRequestProto heartbeat,
      AppendEntriesReplyProto reply) {
    long previous = heartbeat.getPreviousLog().getIndex();
    boolean isStored =
        reply.getResult() == AppendResult.SUCCESS
            && heartbeat.hasPreviousLog()
            && isTruncated()
            && member.getRaftLog().getFlushIndex() >= previous
            && isInTerm(member, heartbeat.getLeaderTerm());
    return isStored ? reply.toBuilder().setMatchIndex(previous).build() : reply;
  }

  /// If its queue of writes is full, Ratis waits while it holds the log's lock, which all its
  /// threads need. Waiting here holds up only the leader's stream.
  private void awaitSpaceInQueue(RaftLog log) throws IOException {
    Wait.upTo(RaftLimits.FOLLOWER_BACKLOG_WAIT)
        .every(Duration.ofMillis(1), RaftLimits.WATCH_INTERVAL)
        .require(
            "the disk to store the leader's earlier entries",
            () ->
                log.getNextIndex() - log.getFlushIndex() <= RaftLimits.FOLLOWER_BACKLOG_ENTRIES_MAX
                    && queuedBytes.get() <= RaftLimits.FOLLOWER_BACKLOG_BYTES_MAX);
  }

  private CompletableFuture<AppendEntriesReplyProto> appendEntries(
      RaftServer.Division member, AppendEntriesRequestProto request) throws IOException {
    long term = request.getLeaderTerm();
    AppendEntriesRequestProto missing = request;
    synchronized (member) {
      if (isInTerm(member, term)) {
        missing = withoutKnownEntries(member.getRaftLog(), request);
        if (missing.getEntriesCount() > 0) {
          removeConflict(member, TermIndex.valueOf(missing.getEntries(0)));
        }
      }
    }
    CompletableFuture<?> truncated = truncation;
    CompletableFuture<AppendEntriesReplyProto> delivered =
        deliver(member, isTruncated() ? missing : withoutCommit(missing));
    synchronized (member) {
      // A vote that has overlooked these entries raises the term before it releases this lock. No
      // acknowledgement is prepared before that.
      flushes.release(member);
    }
    long last = request.getEntriesList().getLast().getIndex();
    return delivered.thenCompose(reply ->
        reply.getResult() != AppendResult.SUCCESS
            ? CompletableFuture.completedFuture(reply.toBuilder().setIsHearbeat(false).build())
            : truncated
                .thenCompose(_ -> flushes.await(member, term, last))
                .thenApply(current -> acknowledgement(reply, term, last, current)));
  }

  /// Acknowledges the entries up to `last`, unless the member has reached a later term.
  private static AppendEntriesReplyProto acknowledgement(
      AppendEntriesReplyProto reply, long term, long last, long currentTerm) {
    var answer = reply.toBuilder().setIsHearbeat(false).setNextIndex(last + 1).setMatchIndex(last);
    if (currentTerm != term) {
      answer
          .setResult(AppendResult.NOT_LEADER)
          .setTerm(currentTerm)
          .setMatchIndex(RaftLog.INVALID_LOG_INDEX);
      answer.getServerReplyBuilder().setSuccess(false);
    }
    return answer.build();
  }

  /// Ratis forgets all configurations from a request's first entry on, even if its log keeps them.
  private static AppendEntriesRequestProto withoutKnownEntries(
      RaftLog log, AppendEntriesRequestProto request) {
    List<LogEntryProto> entries = request.getEntriesList();
    int known =
        (int) entries.stream().takeWhile(entry -> log.contains(TermIndex.valueOf(entry))).count();
    return known == 0
        ? request
        : request.toBuilder()
            .setPreviousLog(TermIndex.valueOf(entries.get(known - 1)).toProto())
            .clearEntries()
            .addAllEntries(entries.subList(known, entries.size()))
            .build();
  }

  private static AppendEntriesRequestProto withoutCommit(AppendEntriesRequestProto request) {
    return request.toBuilder().setLeaderCommit(NO_COMMIT).build();
  }

  InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    RaftServer.Division member = member();
    RaftLog log = member.getRaftLog();
    long term = request.getLeaderTerm();
    TermIndex last = TermIndex.valueOf(request.getSnapshotChunk().getTermIndex());
    follow(member, request.getServerRequest(), term);
    lock();
    try {
      synchronized (member) {
        if (isInTerm(member, term)) {
          removeConflict(member, last);
        }
      }
      // Ratis discards the queued writes, and takes the snapshot's last entry for the log's.
      await(
          "the log to be flushed before the leader's snapshot",
          () -> isTruncated() && log.getFlushIndex() >= log.getNextIndex() - 1);
      if (log.contains(last)) {
        // A snapshot holds only committed entries. Ratis now answers that it needs none.
        var _ = log.updateCommitIndex(last.getIndex(), term, false);
      }
      return member
          .getRaftServer()
          .installSnapshot(
              isInTerm(member, term) && needsConfiguration(member, request)
                  ? request
                  : request.toBuilder().clearLastRaftConfigurationLogEntryProto().build());
    } finally {
      changing.unlock();
    }
  }

  /// Ratis adopts the request's configuration even if it refuses or does not need the snapshot. A
  /// member that has the snapshot may still lack that configuration, after a crash between the two.
  private static boolean needsConfiguration(
      RaftServer.Division member, InstallSnapshotRequestProto request) {
    long snapshot = request.getSnapshotChunk().getTermIndex().getIndex();
    long sent = request.getLastRaftConfigurationLogEntryProto().getIndex();
    return member.getRaftLog().getLastCommittedIndex() < snapshot
        || (member.getRaftConf().getLogEntryIndex() < sent && sent <= snapshot);
  }

  /// Call this before the member asks for votes. A leader must get no entry from its predecessor
  /// any more, and counts its own flush index towards the majority.
  ///
  /// @throws UncheckedIOException if the request must not be sent
  void awaitSettledLog() {
    try {
      lock();
      try {
        await("the log to be truncated before an election", this::isTruncated);
      } finally {
        changing.unlock();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Removes the entry at the index of the leader's entry, and all after it, if its term differs.
  /// Ratis would do so too late for an append, and forget the configurations that it has just been
  /// sent. For a snapshot, it would keep these entries.
  private void removeConflict(RaftServer.Division member, TermIndex leaders) throws IOException {
    RaftLog log = member.getRaftLog();
    TermIndex own = log.getTermIndex(leaders.getIndex());
    if (own != null && !own.equals(leaders) && own.getIndex() > log.getLastCommittedIndex()) {
      for (long index = own.getIndex(); index < log.getNextIndex(); index++) {
        RatisInternals.forgetEntry(member, log.get(index));
      }
      truncation = log.truncate(own.getIndex()).thenRun(() -> requireRemoved(log, own));
    }
  }

  /// Ratis reports a truncation as done even if the disk has failed.
  private static void requireRemoved(RaftLog log, TermIndex entry) {
    if (log.getFlushIndex() >= entry.getIndex()) {
      throw new IllegalStateException(
          "cannot remove entry " + entry + " from the log; check the disk");
    }
  }

  private boolean isTruncated() {
    return truncation.state() == Future.State.SUCCESS;
  }

  /// Makes the member a follower in the leader's term, if that is not outdated. Ratis waits for the
  /// threads of the previous role then, so this comes before the lock.
  private static void follow(RaftServer.Division member, RaftRpcRequestProto header, long term)
      throws IOException {
    var heartbeat =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(header)
            .setLeaderTerm(term)
            .setLeaderCommit(NO_COMMIT)
            // Leaves it to the leader's own request whether a new member starts its election timer.
            .setInitializing(true);
    var reply = member.getRaftServer().appendEntriesAsync(heartbeat.build());
    if (reply.isCompletedExceptionally()) { // The request is for another group, for example.
      throw IOUtils.asIOException(reply.exceptionNow());
    }
  }

  private static boolean isInTerm(RaftServer.Division member, long term) {
    return member.getInfo().getCurrentTerm() == term;
  }

  private CompletableFuture<AppendEntriesReplyProto> deliver(
      RaftServer.Division member, AppendEntriesRequestProto request) throws IOException {
    CompletableFuture<AppendEntriesReplyProto> reply =
        member.getRaftServer().appendEntriesAsync(request);
    int bytes = request.getSerializedSize();
    queuedBytes.addAndGet(bytes);
    return reply.whenComplete((_, _) -> {
      queuedBytes.addAndGet(-bytes);
      flushes.release(member);
    });
  }

  private RaftServer.Division member() throws ServerNotReadyException {
    RaftServer.Division member = division.get();
    if (member == null) {
      throw new ServerNotReadyException("this manager is starting");
    }
    return member;
  }

  private void lock() throws IOException {
    try {
      if (!changing.tryLock(patience.toNanos(), TimeUnit.NANOSECONDS)) {
        throw new IOException("timed out waiting for an earlier request to change the log");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting to change the log");
    }
  }

  private void await(String what, Wait.Condition<RuntimeException> condition) throws IOException {
    Wait.upTo(patience).require(what, condition);
  }
}
