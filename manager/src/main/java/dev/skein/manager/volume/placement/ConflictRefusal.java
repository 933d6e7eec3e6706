package dev.skein.manager.volume.placement;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.placement.ConstraintConflicts.Conflict;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Words the refusal of a change that causes [ConstraintConflicts], with the commands that make the
/// same change safely. Pure.
///
/// @param conflicts not empty, and sorted by service
record ConflictRefusal(
    ClusterState before, ClusterState after, List<Conflict> conflicts, Instant now) {
  private static final int REPLICAS_NAMED = 10;

  String text() {
    var first = conflicts.getFirst();
    var node = first.home().node();
    var oldSpec = Objects.requireNonNull(before.node(node.getId())).getSpec();
    var isOfNode = !oldSpec.equals(node.getSpec());
    // A deployment may have conflicts in several services, and each needs its own command.
    var named =
        conflicts.stream()
            .filter(conflict -> isOfNode || conflict.service().equals(first.service()))
            .toList();
    var obstacle = findObstacle(named);
    String move;
    if (obstacle != null) {
      move = "Also, " + obstacle;
    } else if (isOfNode) {
      move =
          "To move the data with this change, an admin can run \"skein node update --move-volumes%s %s\""
              .formatted(nodeFlags(oldSpec, node.getSpec()), NodeNames.of(node));
    } else {
      var commands = serviceCommands(first);
      move =
          "To move the data with this change, an admin can run \"%s\""
              .formatted(String.join(" && ", commands));
      if (commands.size() == 1) {
        move +=
            ", or add the service label %s=%d"
                .formatted(DataRequests.MOVE_LABEL, first.service().getSpecVersion());
      }
    }
    return "nothing was changed, because %s has its data in the %s, and that node would violate the constraint '%s'%s. %s. %s"
        .formatted(
            first.replica(),
            first.home().describe(after, first.slot()),
            first.constraint(),
            conflicts.size() == 1 ? "" : " (%d more replicas too)".formatted(conflicts.size() - 1),
            move,
            abandonAdvice(named));
  }

  private @Nullable String findObstacle(List<Conflict> moved) {
    try {
      var _ = ConstraintConflicts.planMoves(after, moved, now);
      return null;
    } catch (Rejection e) {
      return e.getMessage();
    }
  }

  /// Names the replicas whose data can't move, or else all of them.
  String abandonAdvice(List<Conflict> named) {
    var stuck =
        named.stream()
            .filter(each -> findObstacle(List.of(each)) != null)
            .limit(REPLICAS_NAMED)
            .toList();
    var some = stuck.isEmpty() ? named.stream().limit(REPLICAS_NAMED).toList() : stuck;
    var first = some.getFirst();
    var slots =
        some.stream()
            .filter(each -> each.service().equals(first.service()))
            .map(each -> Integer.toString(each.slot()));
    return "To start without the data instead, first run \"skein volume abandon %s\", or give service %s the label %s=%s"
        .formatted(
            some.stream().map(Conflict::replica).collect(Collectors.joining(" ")),
            first.service().getSpec().getName(),
            DataRequests.ABANDON_LABEL,
            slots.collect(Collectors.joining(",")));
  }

  /// The services that share the volumes move along, so they must drop their old constraints first.
  private List<String> serviceCommands(Conflict conflict) {
    var name = conflict.service().getSpec().getName();
    var group =
        VolumeGroup.of(
            after, conflict.home().node().getId(), conflict.home().volume(after, conflict.slot()));
    var commands = new ArrayList<String>();
    for (var other : new TreeSet<>(group.claims().stream().map(VolumeClaim::getService).toList())) {
      var removals = constraintFlags("rm", before, after, other);
      if (!other.equals(name) && !removals.isEmpty()) {
        commands.add("skein service update%s %s".formatted(removals, other));
      }
    }
    commands.add(
        "skein service update --move-volumes%s%s %s"
            .formatted(
                constraintFlags("rm", before, after, name),
                constraintFlags("add", after, before, name),
                name));
    return commands;
  }

  /// Returns a flag for each constraint that the service has only in the first state.
  private static String constraintFlags(
      String verb, ClusterState with, ClusterState without, String name) {
    var others = constraints(without.serviceByName(name));
    return constraints(with.serviceByName(name)).stream()
        .filter(constraint -> !others.contains(constraint))
        .map(constraint -> " --constraint-%s %s".formatted(verb, quote(constraint)))
        .collect(Collectors.joining());
  }

  private static List<String> constraints(@Nullable Service service) {
    return service == null
        ? List.of()
        : service.getSpec().getTaskTemplate().getPlacement().getConstraintsList();
  }

  private static String nodeFlags(NodeSpec old, NodeSpec next) {
    var flags = new StringBuilder();
    if (old.getRole() != next.getRole()) {
      flags.append(
          next.getRole() == NodeRole.NODE_ROLE_MANAGER ? " --role manager" : " --role worker");
    }
    new TreeSet<>(old.getLabelsMap().keySet())
        .stream()
            .filter(key -> !next.containsLabels(key))
            .forEach(key -> flags.append(" --label-rm ").append(quote(key)));
    new TreeMap<>(next.getLabelsMap())
        .forEach((key, value) -> {
          if (!value.equals(old.getLabelsMap().get(key))) {
            flags.append(" --label-add ").append(quote(key + "=" + value));
          }
        });
    return flags.toString();
  }

  private static String quote(String word) {
    return "'" + word.replace("'", "'\\''") + "'";
  }
}
