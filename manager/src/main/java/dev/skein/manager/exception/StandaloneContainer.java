package dev.skein.manager.exception;

import dev.skein.manager.node.NodeNames;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.ContainerSettlement;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceExceptionEntry;
import dev.skein.proto.v1.UnconfirmedContainer;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// A standalone container that its node reports as keeping access from before an upgrade. Pure.
record StandaloneContainer(Node node, UnconfirmedContainer report) {
  /// Returns those that no admin has confirmed. A closed one stays until its node has applied that.
  static List<StandaloneContainer> unconfirmed(ClusterState state) {
    return state.nodes().values().stream()
        .flatMap(node ->
            node.getDescription().getUnconfirmedContainersList().stream()
                .map(report -> new StandaloneContainer(node, report)))
        .filter(each -> each.decision().map(ContainerSettlement::getClose).orElse(true))
        .sorted(Comparator.comparing(StandaloneContainer::name))
        .toList();
  }

  /// Whether a command's argument names a container. No service's name has a slash.
  static boolean isName(String ref) {
    return ref.contains("/");
  }

  /// Returns the node with a decision about more of its containers, and without the applied ones.
  static Node decide(Node node, List<StandaloneContainer> containers, boolean close) {
    var decided = node.toBuilder().clearContainerSettlements();
    for (var report : node.getDescription().getUnconfirmedContainersList()) {
      new StandaloneContainer(node, report).decision().ifPresent(decided::addContainerSettlements);
    }
    for (var container : containers) {
      decided.addContainerSettlementsBuilder().setId(container.report.getId()).setClose(close);
    }
    return decided.build();
  }

  String name() {
    return NodeNames.of(node) + "/" + report.getName();
  }

  Optional<ContainerSettlement> decision() {
    return node.getContainerSettlementsList().stream()
        .filter(each -> each.getId().equals(report.getId()))
        .findFirst();
  }

  ServiceExceptionEntry entry() {
    var names = new ArrayList<String>();
    var effects = new ArrayList<String>();
    if (report.getExempt()) {
      names.addAll(List.of(FirewallExceptions.METADATA, FirewallExceptions.PORTS));
      effects.add("it reaches cloud metadata and unprotected ports");
    }
    if (report.getPublishes()) {
      names.add("published-ports");
      effects.add("its ports bypass the host firewall, and are open on bridge");
    }
    return ServiceExceptionEntry.newBuilder()
        .setService(name())
        .setName(String.join(",", names))
        .setUnconfirmed(true)
        .setEffect("standalone container: " + String.join("; ", effects))
        .build();
  }

  /// Says why the container still has its access after a request to settle it.
  String obstacle() {
    return decision().isPresent()
        ? "container %s keeps its access until its node responds: check \"skein node ls\""
            .formatted(name())
        : "container %s was not part of this request: repeat the command".formatted(name());
  }
}
