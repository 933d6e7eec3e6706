package dev.skein.manager.exception;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.service.state.ClosedPorts;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.UnconfirmedContainer;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/// Says what stops working when exceptions are closed. A port that clients can no longer reach
/// needs consent, and what only tasks lose is advisory. Pure.
final class ClosingLosses {
  /// Beyond this, one loss stands for all further ports.
  private static final int PORTS_MAX = 50;

  private static final int NAMES_MAX = 3;

  private ClosingLosses() {}

  static List<Loss> of(
      ClusterState state,
      List<ServiceSettlement> settlements,
      List<StandaloneContainer> containers) {
    var firewalls = new BypassedFirewalls(state);
    var ports = new ArrayList<Loss>();
    for (var settlement : settlements) {
      ports.addAll(unpublished(settlement));
      ports.addAll(behindFirewall(state, settlement, firewalls));
    }
    var listed = new ArrayList<>(ports.stream().limit(PORTS_MAX).toList());
    if (ports.size() > PORTS_MAX) {
      listed.add(
          Losses.of(
              LossType.LOSS_TYPE_ACCESS,
              "",
              "%d more ports close: \"skein swarm exceptions\" lists them",
              ports.size() - PORTS_MAX));
    }
    listed.addAll(
        ofContainers(
            containers,
            UnconfirmedContainer::getPublishes,
            "get the host firewall's rules for their ports, and lose clients on bridge at ports on"
                + " a specific address: first allow the ports in the firewall, or confirm them"));
    var losses = new ArrayList<>(ChangeReview.requireConsent(state, listed));
    losses.addAll(
        ofTasks(
            settlements,
            FirewallExceptions.METADATA,
            "lose access to the cloud's metadata service, and with it to the node's cloud role"));
    losses.addAll(
        ofTasks(
            settlements,
            FirewallExceptions.PORTS,
            "lose access to the internal ports of replicas, which Prometheus scrapes, and to ports"
                + " behind 127.0.0.1"));
    losses.addAll(
        ofTasks(
            settlements,
            FirewallExceptions.BRIDGE,
            "refuse direct connections on bridge at protected ports, and at ports behind"
                + " 127.0.0.1: attach them and their clients to one overlay network"));
    losses.addAll(
        ofContainers(
            containers,
            UnconfirmedContainer::getExempt,
            "lose access to cloud metadata and internal ports"));
    return losses;
  }

  private static List<Loss> ofContainers(
      List<StandaloneContainer> containers, Predicate<UnconfirmedContainer> loses, String effect) {
    var names =
        containers.stream()
            .filter(each -> loses.test(each.report()))
            .map(StandaloneContainer::name)
            .toList();
    return names.isEmpty()
        ? List.of()
        : List.of(
            Losses.of(
                LossType.LOSS_TYPE_ACCESS,
                "",
                "the standalone containers %s %s",
                UserText.some(names, NAMES_MAX),
                effect));
  }

  private static List<Loss> unpublished(ServiceSettlement settlement) {
    return Bypasses.possible(settlement.before().getSpec()).stream()
        .filter(bypass -> settlement.settled().contains(bypass.name()))
        .map(bypass ->
            Losses.of(
                LossType.LOSS_TYPE_ACCESS,
                settlement.name(),
                "%s of service %s is unpublished, which replaces the tasks: its clients must use"
                    + " the route",
                bypass.describeWay(),
                settlement.name()))
        .toList();
  }

  private static List<Loss> behindFirewall(
      ClusterState state, ServiceSettlement settlement, BypassedFirewalls firewalls) {
    var losses = new ArrayList<Loss>();
    for (var exception : settlement.settled()) {
      var port =
          ServiceExceptions.findPorts(exception, settlement.after().getSpec(), settlement.before())
              .findFirst();
      var nodes = port.stream().flatMap(firewalls::findNodes).map(NodeNames::of).sorted().toList();
      if (!nodes.isEmpty()) {
        losses.add(
            Losses.of(
                LossType.LOSS_TYPE_ACCESS,
                settlement.name(),
                "the firewall of %s may close port %s of service %s to some or all clients: %s",
                UserText.some(nodes, NAMES_MAX),
                ServicePorts.mapping(port.get()) + "/" + Ports.name(Ports.protocol(port.get())),
                settlement.name(),
                howToOpen(state, settlement, port.get())));
      }
    }
    return losses;
  }

  private static String howToOpen(
      ClusterState state, ServiceSettlement settlement, PortConfig port) {
    if (port.getPublishedPort() == 0) {
      return "to keep it open, first publish it with a fixed number, and allow that number there";
    }
    var reported = ClosedPorts.explain(state, settlement.after(), port);
    return reported.isEmpty()
        ? "to keep it open, first admit its clients there, which \"ufw allow %s\" does for everyone"
            .formatted(Ports.text(Ports.protocol(port), port.getPublishedPort()))
        : "without the exception, " + String.join("; ", reported);
  }

  private static List<Loss> ofTasks(
      List<ServiceSettlement> settlements, String exception, String effect) {
    var names =
        settlements.stream()
            .filter(each -> each.settled().contains(exception))
            .map(ServiceSettlement::name)
            .toList();
    return names.isEmpty()
        ? List.of()
        : List.of(
            Losses.of(
                LossType.LOSS_TYPE_ACCESS,
                "",
                "the tasks of %s %s",
                UserText.some(names, NAMES_MAX),
                effect));
  }
}
