package dev.skein.manager.vm.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.image.ImageName;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.StoredImages;
import java.util.HashSet;

/// The rules for the discs in a virtual machine's CD-ROM drives.
public final class DiscRules {
  private DiscRules() {}

  /// Checks the discs without looking at the cluster.
  static void check(TaskSpec task) throws Rejection {
    var discs = Discs.of(task);
    SpecLimits.checkCount(discs.size(), "CD-ROM drives", Discs.DRIVES_MAX);
    var targets = new HashSet<String>();
    for (var disc : discs) {
      if (!ImageName.isValid(disc.getSource())) {
        throw invalid(
            "invalid image '%s' for a CD-ROM drive: make one with \"skein image import\"",
            disc.getSource());
      }
      if (!disc.getTarget().matches(Discs.TARGET + "[0-" + (Discs.DRIVES_MAX - 1) + "]")
          || !targets.add(disc.getTarget())
          || !disc.equals(Discs.mount(Discs.drive(disc), disc.getSource()))) {
        throw invalid(
            "invalid disc at '%s': it needs a drive of its own from %s0 to %s%d, is read-only and"
                + " has no options",
            disc.getTarget(), Discs.TARGET, Discs.TARGET, Discs.DRIVES_MAX - 1);
      }
    }
    if (task.getVm().getBootCdrom() && discs.isEmpty()) {
      throw invalid("the machine is to boot from a disc, and has none: give it one with --cdrom");
    }
  }

  /// Gives the discs that are the cluster's images their digests, so that all nodes read the same.
  static void pin(ClusterState state, TaskSpec.Builder task) {
    for (var mount : task.getContainerSpecBuilder().getMountsBuilderList()) {
      if (Discs.isDisc(mount.build()) && ImageName.isValid(mount.getSource())) {
        var name = ImageName.parse(mount.getSource());
        var image = StoredImages.find(state, name);
        if (image != null && name.digest().isEmpty()) {
          mount.setSource(name.withDigest(image.getId()).familiar());
        }
      }
    }
  }

  /// An ejected disc's image may be removed, and a machine can't start with a disc that is gone.
  public static void checkRollback(ClusterState state, TaskSpec present, TaskSpec previous)
      throws Rejection {
    for (var disc : Discs.of(previous)) {
      var name = ImageName.parse(disc.getSource());
      if (!Discs.of(present).contains(disc) && StoredImages.find(state, name) == null) {
        throw precondition(
            "the rollback would insert the disc %s, which is no image of the cluster: import it"
                + " again, or change the service with \"skein service update\"",
            disc.getSource().replaceFirst("@.*", ""));
      }
    }
  }
}
