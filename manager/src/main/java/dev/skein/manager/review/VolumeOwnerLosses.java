package dev.skein.manager.review;

import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.stack.state.StackDeployers;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.ShareKind;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// Finds the volumes that a stack begins to mount, and that are named after it although another
/// stack can reach them. Pure.
final class VolumeOwnerLosses {
  private VolumeOwnerLosses() {}

  static List<Loss> of(ClusterState before, ChangedService service) {
    var stack = Stacks.owner(Kinds.SERVICE, service.is());
    var added = new LinkedHashSet<>(VolumeName.in(service.is().getSpec()));
    added.removeIf(volume -> !isNamedAfter(volume, stack));
    if (added.isEmpty() || service.is().getPendingDelete()) {
      return List.of();
    }
    for (var member : Stacks.members(before, Kinds.SERVICE, stack).values()) {
      VolumeName.in(member.getSpec()).forEach(added::remove);
    }
    var losses = new ArrayList<Loss>();
    for (var volume : added) {
      volume.records(before).stream()
          .filter(record -> isForeign(before, record, stack))
          .forEach(record -> losses.add(foreign(record, stack)));
      for (var other : reachingByPlaceholder(before, volume, stack)) {
        losses.add(
            Losses.of(
                LossType.LOSS_TYPE_DEPLOYER_ACCESS,
                volume.start(),
                "stack %s mounts a volume whose placeholders may expand to %s: check its mounts, or"
                    + " rename the volume",
                other,
                volume.start()));
      }
    }
    return losses.stream().map(loss -> ConsentLabels.require(loss, List.of(service))).toList();
  }

  private static boolean isNamedAfter(VolumeName volume, String stack) {
    return !stack.isEmpty() && !Owners.fitting(volume.start(), List.of(stack)).isEmpty();
  }

  /// A provisional owner has not mounted the volume, so only its deployers can have reached it.
  private static boolean isForeign(ClusterState state, Ownership record, String stack) {
    var deployers = StackDeployers.of(state, stack);
    return record.getStacksList().stream().noneMatch(each -> Owners.covers(each, stack))
        && !StackDeployers.hasGrant(
            state, stack, ShareKind.SHARE_KIND_VOLUME, Owners.volume(record))
        && !(record.getProvisional()
            && record.getStacksList().stream()
                .allMatch(owner -> deployers.containsAll(StackDeployers.of(state, owner))));
  }

  private static Loss foreign(Ownership record, String stack) {
    return Losses.of(
        LossType.LOSS_TYPE_DEPLOYER_ACCESS,
        Owners.volume(record),
        "volume %s %s stack %s, whose deployers %s: to give stack %s an empty volume of its own,"
            + " choose another name",
        Owners.volume(record),
        record.getProvisional() ? "has so far belonged to" : "belongs to",
        String.join(" and ", record.getStacksList()),
        record.getProvisional() ? "may have written to it" : "can read and write it",
        stack);
  }

  /// Such a mount was admitted before the stack was known.
  private static Set<String> reachingByPlaceholder(
      ClusterState state, VolumeName volume, String stack) {
    var stacks = new TreeSet<String>();
    for (var service : state.services().values()) {
      var other = Stacks.owner(Kinds.SERVICE, service);
      if (!other.equals(stack)
          && isNamedAfter(volume, other)
          && VolumeName.in(service.getSpec()).stream()
              .anyMatch(each -> each.isOpen() && each.covers(volume))) {
        stacks.add(other);
      }
    }
    return stacks;
  }
}
