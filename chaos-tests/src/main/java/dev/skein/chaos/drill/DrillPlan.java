package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.TargetSelector;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.proto.v1.ClusterVolume;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/// The faults of a drill, in order.
///
/// A fault moves replicas, and the next fault at the same node would then hit nothing. Each node
/// that the stack uses is therefore represented by one of its replicas, and the faults follow it.
public record DrillPlan(List<Step> steps) {

  /// One fault.
  ///
  /// @param node the name of a node that only has tasks of global services, which never move;
  ///   otherwise empty
  record Step(int number, DrillFault fault, TargetSelector target, String node) {}

  /// Plans the drill of a stack as it runs now.
  public static DrillPlan of(ChaosCluster cluster, DrilledStack stack) throws IOException {
    return of(stack.running(cluster), stack.volumes(cluster), stack.withData());
  }

  /// Pure.
  ///
  /// @param withData the services that represent their node before all others
  static DrillPlan of(List<Place> tasks, List<ClusterVolume> volumes, Set<String> withData) {
    var steps = new ArrayList<Step>();
    for (var service : tasks.stream().map(Place::service).distinct().toList()) {
      var target = new TargetSelector("service:" + service);
      steps.add(new Step(steps.size() + 1, DrillFault.TASK_KILL, target, ""));
    }
    var byNode = new TreeMap<String, Step>();
    var order =
        Comparator.<Place, Boolean>comparing(place -> place.slot() == 0)
            .thenComparing(place -> !withData.contains(place.service()));
    for (var place : tasks.stream().sorted(order).toList()) {
      var node = place.node().name();
      var target = new TargetSelector("service:" + place.replica());
      byNode.putIfAbsent(node, new Step(0, DrillFault.STALL, target, place.slot() > 0 ? "" : node));
    }
    for (var volume : volumes) {
      var node = volume.getStandby().getNode();
      if (!node.isEmpty()) {
        var target = new TargetSelector("standby:" + volume.getName());
        byNode.putIfAbsent(node, new Step(0, DrillFault.STALL, target, ""));
      }
    }
    for (var first : byNode.values()) {
      for (var fault : DrillFault.values()) {
        if (fault != DrillFault.TASK_KILL) {
          steps.add(new Step(steps.size() + 1, fault, first.target(), first.node()));
        }
      }
    }
    return new DrillPlan(List.copyOf(steps));
  }

  /// Whether the stack has no running task.
  public boolean isEmpty() {
    return steps.isEmpty();
  }
}
