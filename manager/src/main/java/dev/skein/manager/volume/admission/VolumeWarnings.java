package dev.skein.manager.volume.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Names the replicas that a change of a node or a service separates from their data. Pure.
public final class VolumeWarnings {
  private static final int NAMED_MAX = 10;

  private VolumeWarnings() {}

  /// Warns of the mounts that a change gives a service, and of the standbys on a removed node.
  public static List<String> of(ClusterState before, AdmissionResult admitted) {
    var warnings = new ArrayList<String>();
    for (var change : admitted.changes()) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (object.hasService() && !object.getService().getPendingDelete()) {
        warnings.addAll(MountWarnings.of(before, object.getService()));
      }
    }
    if (admitted.changes().stream().anyMatch(Change::hasRemove)) {
      warnings.addAll(StandbyRules.ofRemoval(before, admitted.id()));
    }
    return limited(warnings, "there are %d more such warnings");
  }

  /// Names the replicas that are parted from their data between two states.
  ///
  /// @param changed the services that differ, as the later state has them
  public static List<String> parted(
      ClusterState before, ClusterState after, List<Service> changed) {
    var warnings = new ArrayList<String>();
    for (var name : affected(before, after, changed)) {
      var service = after.serviceByName(name);
      if (service == null) {
        continue;
      }
      var old = before.serviceByName(name);
      var had = homes(before, old == null ? service : old);
      var has = homes(after, service);
      for (var entry : new TreeMap<>(had).entrySet()) {
        var slot = entry.getKey();
        var source = entry.getValue().claim().getVolume();
        // The review asks for consent before a replica gives up a mount.
        if (VolumeLocator.mayRun(after, service, slot) && VolumeLocator.mounts(service, source)) {
          var warning = warning(service, slot, entry.getValue(), has.get(slot), before, after);
          if (warning != null) {
            warnings.add(warning);
          }
        }
      }
    }
    for (var node : before.nodes().values()) {
      if (after.node(node.getId()) == null && VolumeClaimHolders.heir(before, node) == null) {
        warnings.addAll(lastCopies(before, node));
      }
    }
    return limited(warnings, "%d more replicas are parted from their volumes");
  }

  /// Names the data on a node that no replica uses. A volume of the same name elsewhere is no copy.
  private static List<String> lastCopies(ClusterState state, Node node) {
    var volumes = new TreeSet<>(node.getDescription().getVolumes().getWithDataList());
    for (var group : VolumeGroup.allOn(state, node.getId())) {
      if (!group.tasks().isEmpty()
          || group.claims().stream().anyMatch(claim -> VolumeClaimHolders.isInUse(state, claim))) {
        group.volumes().forEach(volumes::remove);
      }
    }
    return volumes.isEmpty()
        ? List.of()
        : List.of(
            "node %s has the only copy of volume %s, which no replica uses; the data stays on that machine, outside the cluster"
                .formatted(NodeNames.of(node), UserText.some(volumes, NAMED_MAX)));
  }

  /// Replaces the end of a long list by a sentence with its length.
  public static List<String> limited(List<String> warnings, String rest) {
    // A single further warning takes no more space than the line that would count it.
    if (warnings.size() > NAMED_MAX + 1) {
      var more = warnings.size() - NAMED_MAX;
      warnings.subList(NAMED_MAX, warnings.size()).clear();
      warnings.add(rest.formatted(more));
    }
    return warnings;
  }

  private static @Nullable String warning(
      Service service,
      int slot,
      VolumeLocator.Home had,
      VolumeLocator.@Nullable Home has,
      ClusterState before,
      ClusterState after) {
    var id = had.node().getId();
    var name = service.getSpec().getName();
    var where = had.describe(before, slot);
    if (has == null) {
      return AbandonedVolumes.isReleased(service, slot, had.node())
          ? null
          : "%s.%d may now start without its data, which stays in the %s"
              .formatted(name, slot, where);
    }
    // Such a change is refused, unless it is a rollback or a creation, or the node is down.
    var violated = NodeRequirements.of(service).violated(has.node());
    var old = before.serviceByName(name);
    if (!violated.isEmpty()
        && !has.isMoving(after, slot)
        && (old == null || NodeRequirements.of(old).constraintsHold(had.node()))) {
      return "%s.%d has its data in the %s, and can't start there because of the constraint '%s'; %s"
          .formatted(
              name,
              slot,
              where,
              violated,
              VolumeJobs.isLost(after, id)
                  ? "restore a backup, or " + has.abandonAdvice(slot)
                  : has.exclusionAdvice(after, slot));
    }
    return before.node(id) != null
            && after.node(id) == null
            && VolumeClaimHolders.heir(after, had.node()) == null
        ? had.afterRemoval(before, slot)
        : null;
  }

  /// The names of the services that the change concerns, and that have claims.
  private static Set<String> affected(
      ClusterState state, ClusterState after, List<Service> changed) {
    var names = new TreeSet<String>();
    for (var node : state.nodes().values()) {
      if (!node.equals(after.node(node.getId()))) {
        node.getVolumeClaimsList().stream().map(VolumeClaim::getService).forEach(names::add);
      }
    }
    for (var service : changed) {
      var name = service.getSpec().getName();
      if (!VolumeClaimHolders.of(state, name).isEmpty()) {
        names.add(name);
      }
    }
    return names;
  }

  private static Map<Integer, VolumeLocator.Home> homes(ClusterState state, Service service) {
    return VolumeLocator.of(state, service, service.getSpec().getTaskTemplate());
  }
}
