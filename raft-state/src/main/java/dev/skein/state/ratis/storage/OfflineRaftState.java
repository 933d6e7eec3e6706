package dev.skein.state.ratis.storage;

import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.commit.ProposalBatch;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.util.FileUtils;

/// Reads, repairs and deletes a member's directory without starting a `RaftNode`.
public final class OfflineRaftState {
  private OfflineRaftState() {}

  /// Recovers from a lost quorum: makes the stopped member of this directory the only one, with all
  /// its data. Changes without a quorum become permanent. A damaged log ends before the damage, and
  /// the rest goes to [RemovedLogData]. The other members must never come back: wipe them and add
  /// them again under new ids.
  ///
  /// @throws RaftStorageException if the directory is in use or another member's, or has nothing
  ///   usable left; it is unchanged then
  public static void forceNewCluster(Path directory, RaftMember self, Keyring keyring)
      throws IOException {
    ForceNewCluster.rewrite(directory, self, new Sealer(keyring, new SecureRandom()));
  }

  /// Whether a stopped member's directory has the files that every started member has. If not, the
  /// disk was wiped: a member that continued under the same id could vote twice in a term, and
  /// would count as a copy of entries that it has acknowledged and lost.
  ///
  /// @throws RaftStorageException if the directory's identity is damaged
  public static boolean hasState(Path directory) throws IOException {
    return RaftDirectory.isMade(directory)
        && Files.exists(RaftDirectory.read(directory).metadata());
  }

  /// Loads a member's stored state into `machine`: its latest snapshot and all later entries, even
  /// those without a quorum. Changes nothing, and the member may be running. For data needed before
  /// there is a leader; it must not be served.
  ///
  /// @param machine a new one
  /// @throws IOException if nothing is there, or it cannot be read
  public static void readStored(Path directory, ReplicatedStateMachine machine, Keyring keyring)
      throws IOException {
    Sealer sealer = new Sealer(keyring, new SecureRandom()); // Seals nothing.
    RaftDirectory stored = RaftDirectory.read(directory);
    TermIndex snapshot = SnapshotFiles.latest(stored.snapshots());
    if (snapshot.getIndex() >= 0) {
      String name = SnapshotFiles.getSnapshotFileName(snapshot.getTerm(), snapshot.getIndex());
      SnapshotFiles.load(stored.snapshots().resolve(name), snapshot.getIndex(), machine, sealer);
    }
    RaftLogCheck.read(
        stored,
        snapshot.getIndex(),
        entry -> {
          if (entry.hasStateMachineLogEntry()) {
            byte[] sealed = entry.getStateMachineLogEntry().getLogData().toByteArray();
            machine.apply(
                entry.getIndex(), ProposalBatch.decode(sealer.open(Sealer.Kind.LOG_ENTRY, sealed)));
          }
        });
  }

  /// Refuses a stopped member's directory without the files that [#hasState] looks for.
  ///
  /// @throws RaftStorageException naming the missing or damaged file
  public static void requireState(Path directory) throws IOException {
    RaftDirectory.requireState(directory);
  }

  /// Deletes a stopped member's state, its mark first.
  ///
  /// @param directory the member's; need not exist
  public static void forget(Path directory) throws IOException {
    Files.deleteIfExists(RaftDirectory.markOf(directory));
    FileUtils.deleteFully(directory);
  }
}
