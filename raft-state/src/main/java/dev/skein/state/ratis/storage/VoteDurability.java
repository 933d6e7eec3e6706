package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import dev.skein.state.ratis.RaftStorageException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.ratis.grpc.server.GrpcServicesImpl;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.ProtoUtils;

/// Makes a vote durable before it counts.
///
/// Ratis writes term and vote by fsync and rename but does not fsync the directory, so a power cut
/// can bring an older vote back and let a member vote twice in a term. A vote counts once another
/// member learns of it, by one of two messages: the answer to a vote request (`RaftPortGuard` calls
/// [#syncVote] before sending it) or the candidate's own request (Ratis first runs the code
/// injected at its sending point). A sole voter sends neither, and no other member can contradict
/// it. Works on every file system, unlike the `dirsync` inode flag. Thread-safe.
public final class VoteDurability implements AutoCloseable {
  // Ratis has one injection point per process, so its members share this.
  private static final ConcurrentHashMap<RaftGroupMemberId, Set<VoteDurability>> MEMBERS =
      new ConcurrentHashMap<>();

  static {
    CodeInjectionForTesting.put(
        GrpcServicesImpl.GRPC_SEND_SERVER_REQUEST,
        (localId, remoteId, args) -> {
          if (args.length > 0
              && args[0] instanceof RequestVoteRequestProto request
              && localId instanceof RaftPeerId peer) {
            RaftGroupId group =
                ProtoUtils.toRaftGroupId(request.getServerRequest().getRaftGroupId());
            RaftGroupMemberId id = RaftGroupMemberId.valueOf(peer, group);
            MEMBERS
                .getOrDefault(id, Set.of())
                .forEach(votes -> {
                  votes.standing.run();
                  votes.syncVote(request);
                });
          }
          return true;
        });
  }

  private final RaftGroupMemberId id;
  private final Path directory;
  private final DurabilityMark mark;
  private final Consumer<IOException> failure;
  private final Runnable voting;
  private final Runnable standing;
  private final AtomicLong syncs = new AtomicLong();

  /// @param directory Ratis' directory with the metadata file
  /// @param mark records each durable vote
  /// @param failure stops the node: a second fsync would succeed without having stored anything
  /// @param voting called whenever this member asks for a vote or answers; must not block
  /// @param standing called before this member asks for a vote; throws to withhold the request
  public VoteDurability(
      RaftGroupMemberId id,
      Path directory,
      DurabilityMark mark,
      Consumer<IOException> failure,
      Runnable voting,
      Runnable standing) {
    this.id = id;
    this.directory = directory;
    this.mark = mark;
    this.failure = failure;
    this.voting = voting;
    this.standing = standing;
    MEMBERS.computeIfAbsent(id, any -> ConcurrentHashMap.newKeySet()).add(this);
  }

  /// Call before sending `request`, or a reply that grants it. As [#sync], and also throws unless
  /// the file has the vote: two of Ratis' threads may write the file at once, and the older content
  /// may win (RATIS-2761). A pre-vote promises nothing, and is not stored.
  public void syncVote(RequestVoteRequestProto request) {
    StoredVote.Metadata stored = syncMetadata();
    long term = request.getCandidateTerm();
    String candidate = request.getServerRequest().getRequestorId().toStringUtf8();
    if (!request.getPreVote() && !stored.covers(term, candidate)) {
      throw new IllegalStateException(
          "the vote is withheld: %s does not have the vote for %s in term %d"
              .formatted(directory.resolve(RaftDirectory.METADATA), candidate, term));
    }
  }

  /// Fsyncs the directory; a vote that cannot be made durable must not be sent.
  public void sync() {
    var _ = syncMetadata();
  }

  private StoredVote.Metadata syncMetadata() {
    voting.run();
    if (!Files.isDirectory(directory)) {
      return StoredVote.Metadata.NONE; // Nothing was ever written, so there is no vote.
    }
    try {
      // Read first: a later write may not be durable yet.
      StoredVote.Metadata stored = readMetadata();
      DurableFile.sync(directory);
      mark.ballot(stored.vote());
      syncs.incrementAndGet();
      return stored;
    } catch (ClosedByInterruptException e) {
      // Ratis cancels requests once it has enough answers; the disk is fine.
      throw new UncheckedIOException("cancelled: the vote is withheld", e);
    } catch (IOException e) {
      failure.accept(e);
      throw new UncheckedIOException("cannot fsync " + directory + ": the vote is withheld", e);
    }
  }

  private StoredVote.Metadata readMetadata() throws IOException {
    try {
      return StoredVote.readMetadata(directory.resolve(RaftDirectory.METADATA));
    } catch (RaftStorageException missingOrIncomplete) {
      // The file is empty for a moment while two threads write it; the disk is fine.
      return StoredVote.Metadata.NONE;
    }
  }

  /// How many votes were made durable.
  public long syncs() {
    return syncs.get();
  }

  @Override
  public void close() {
    MEMBERS.computeIfPresent(
        id,
        (any, members) -> {
          members.remove(this);
          return members.isEmpty() ? null : members;
        });
  }
}
