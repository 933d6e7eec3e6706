package dev.skein.manager.stack.weakpoint;

import dev.skein.common.text.UserText;
import dev.skein.manager.plan.schedule.NodeLossTrial;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointKind;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/// Finds the services that would not fit on the remaining nodes after the loss of one. Made for one
/// state.
final class CapacityWeakPoints {
  private static final int NODES_NAMED = 5;

  private final ClusterState state;
  private final NodeLossTrial trial;
  // The replicas that the loss of a node would leave pending, by the node's id.
  private final Map<String, Map<Task, String>> stranded = new HashMap<>();

  CapacityWeakPoints(ClusterState state, Instant now) {
    this.state = state;
    this.trial = new NodeLossTrial(state, now);
  }

  Optional<WeakPoint.Builder> of(ExaminedService service) {
    if (!Defaults.isReplicated(service.spec)) {
      return Optional.empty();
    }
    var nodes = new ArrayList<Node>();
    var reason = "";
    for (var nodeId : service.placed().stream().map(Task::getNodeId).distinct().toList()) {
      var node = Objects.requireNonNull(state.node(nodeId));
      var own =
          stranded.computeIfAbsent(nodeId, _ -> trial.strandedBy(node)).entrySet().stream()
              .filter(each -> each.getKey().getServiceId().equals(service.service.getId()))
              .findFirst();
      if (own.isPresent()) {
        nodes.add(node);
        reason = own.get().getValue();
      }
    }
    if (nodes.isEmpty()) {
      return Optional.empty();
    }
    var names = ExaminedService.hostnames(nodes.stream());
    var text =
        "%s would not fit on the other nodes after the loss of %s%s: %s."
            .formatted(
                service.name,
                names.size() == 1 ? "" : "one of ",
                UserText.some(names, NODES_NAMED),
                reason);
    return Optional.of(
        service
            .weakPoint(WeakPointKind.WEAK_POINT_KIND_NO_CAPACITY, text)
            .addAllNodes(names)
            .setAdvice(
                "Add a node, or free capacity. \"skein capacity\" shows which services reserve more"
                    + " than they use."));
  }
}
