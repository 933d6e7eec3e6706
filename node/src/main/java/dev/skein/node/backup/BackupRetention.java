package dev.skein.node.backup;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.SavedImage;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.Seal;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/// Decides which snapshots of a swarm's state and images may go. Pure.
final class BackupRetention {
  private BackupRetention() {}

  /// The kind as a snapshot's tag has it.
  static String word(Kind kind) {
    return LetterCase.lower(kind.name());
  }

  static boolean is(State state, Kind kind) {
    return state.kind().equals(word(kind));
  }

  /// Names the snapshots of images that a state relies on. Backups by hand have their own, because
  /// any manager makes them, perhaps while the leader removes an image that it does not need.
  static String series(State state) {
    return series(state.swarm(), is(state, Kind.MANUAL));
  }

  static String series(String swarm, boolean isManual) {
    return swarm + (isManual ? "-manual" : "");
  }

  /// The ids of the snapshots that a new backup makes needless. Other swarms, also the one that
  /// this was restored from, and backups by hand lose none. Those that [#isSpared] neither go nor
  /// count.
  ///
  /// @param latest stays even if a wrong clock gave others a later time
  /// @param states of all swarms, the newest first
  /// @param images of the series of `latest`
  /// @param keep how many scheduled backups stay
  static List<String> expired(
      State latest, List<State> states, List<SavedImage> images, long keep) {
    var expired = new ArrayList<String>();
    var used = new HashSet<>(latest.images());
    var scheduled = is(latest, Kind.SCHEDULED) ? 1 : 0;
    for (var state : states) {
      if (state.equals(latest) || !series(state).equals(series(latest))) {
        continue;
      }
      if (isSpared(state.seal(), latest.seal())) {
        used.addAll(state.images());
        continue;
      }
      var goes =
          is(state, Kind.SCHEDULED)
              ? ++scheduled > keep
              : is(state, Kind.INCOMPLETE)
                  || (is(state, Kind.CHANGE) && !is(latest, Kind.INCOMPLETE));
      if (goes) {
        expired.add(state.id());
      } else {
        used.addAll(state.images());
      }
    }
    images.stream().filter(image -> !used.contains(image.key())).forEach(i -> expired.add(i.id()));
    return expired;
  }

  /// The user decides about the backups that workers can open, and those from before sealing. A
  /// backup with another password awaits resealing, and would otherwise count twice with its copy.
  private static boolean isSpared(Seal seal, Seal latest) {
    return latest.isSealed()
        && (seal.isKept()
            || seal.isExposed()
            || latest.isExposed()
            || !seal.id().equals(latest.id()));
  }
}
