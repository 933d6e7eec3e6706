package dev.skein.manager.review;

import dev.skein.manager.volume.admission.MountWarnings;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Finds the choices that a spec leaves to Skein, which could only guess: among several copies of a
/// volume, or among several backup settings for it. Pure.
final class VolumeChoiceLosses {
  private VolumeChoiceLosses() {}

  static List<Loss> of(ClusterState before, ClusterState after, ChangedService changed) {
    var was = changed.was();
    var is = changed.is();
    if (is.getPendingDelete() || (was != null && was.getSpec().equals(is.getSpec()))) {
      return List.of();
    }
    var name = is.getSpec().getName();
    var losses = new ArrayList<Loss>();
    for (var text : MountWarnings.guessedCopies(before, is)) {
      losses.add(Losses.of(LossType.LOSS_TYPE_DATA, name, "%s", text));
    }
    var conflicts = new ArrayList<>(VolumeBackupRules.conflicts(after, is.getSpec()));
    var old = before.serviceByName(name);
    if (old != null) {
      conflicts.removeAll(VolumeBackupRules.conflicts(before, old.getSpec()));
    }
    for (var other : conflicts) {
      var text = VolumeBackupRules.describeConflict(name, other);
      losses.add(Losses.of(LossType.LOSS_TYPE_BACKUP, name, "%s", text));
    }
    return losses.stream().map(loss -> ConsentLabels.require(loss, List.of(changed))).toList();
  }
}
