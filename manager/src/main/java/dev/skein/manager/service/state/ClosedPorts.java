package dev.skein.manager.service.state;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Networks;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Names the nodes whose firewalls keep a published port closed, and says how to open it. Pure.
public final class ClosedPorts {
  private static final int NAMES_MAX = 5;

  private ClosedPorts() {}

  /// Returns sentences about a port that the service has, or none if no node closes it.
  public static List<String> explain(ClusterState state, Service service, PortConfig port) {
    var nodes =
        ServicePorts.isHostMode(port)
            ? state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isRunning)
                .map(task -> state.node(task.getNodeId()))
                .filter(Objects::nonNull)
                .distinct()
                .toList()
            : state.nodes().values();
    return explain(state, service, port, nodes);
  }

  /// Returns one sentence for each group of these nodes that needs the same remedy.
  public static List<String> explain(
      ClusterState state, Service service, PortConfig port, Collection<Node> nodes) {
    var policy = HostFirewalls.policy(state.cluster(), service.getSpec());
    var task = service.getSpec().getTaskTemplate();
    var onHostNetwork =
        Networks.joins(task, Networks.HOST)
            || (task.getNetworksCount() == 0 && !RuntimeKind.of(task).hasImage());
    return explain(state, policy, port, onHostNetwork, nodes);
  }

  /// The same for a port that need not belong to a service.
  public static List<String> explain(
      ClusterState state,
      @Nullable HostFirewallPolicy policy,
      PortConfig port,
      boolean onHostNetwork,
      Collection<Node> nodes) {
    var serving = withAddress(nodes, port);
    var names = new TreeMap<String, List<String>>();
    for (var node : serving) {
      HostFirewalls.explainClosed(
              node.getDescription().getHostFirewall(), policy, port, onHostNetwork)
          .ifPresent(
              why -> names.computeIfAbsent(why, _ -> new ArrayList<>()).add(NodeNames.of(node)));
    }
    var sentences = new ArrayList<String>();
    names.forEach((why, some) -> {
      var where =
          some.size() > NAMES_MAX && some.size() == state.nodes().values().size()
              ? "every node"
              : UserText.some(some.stream().sorted().toList(), NAMES_MAX);
      sentences.add(HostFirewalls.sentence(where, port, why));
    });
    return sentences;
  }

  /// The managers don't know all addresses of a node, so any node may have another address.
  private static Collection<Node> withAddress(Collection<Node> nodes, PortConfig port) {
    var owners =
        nodes.stream()
            .filter(node -> !port.getHostAddr().isEmpty())
            .filter(node -> node.getStatus().getAddr().equals(port.getHostAddr()))
            .toList();
    return owners.isEmpty() ? nodes : owners;
  }
}
