package dev.skein.manager.review;

import dev.skein.common.text.UserText;
import dev.skein.manager.route.state.Bypass;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.List;

/// Finds the bypasses that a change adds. One that the service had before has been accepted, or is
/// listed as unconfirmed. Pure.
final class BypassLosses {
  private static final int NAMES_MAX = 5;

  private BypassLosses() {}

  /// Finds the bypasses that new cluster settings open: only encryption closes the ports of tasks
  /// on the host network.
  static List<Loss> ofSettings(ClusterState before, ClusterState after) {
    var names =
        after.services().values().stream()
            .filter(service -> !service.getPendingDelete())
            .map(Service::getSpec)
            .filter(spec -> Bypasses.of(after, spec).size() > Bypasses.of(before, spec).size())
            .map(ServiceSpec::getName)
            .sorted()
            .toList();
    return names.isEmpty()
        ? List.of()
        : List.of(
            Losses.of(
                LossType.LOSS_TYPE_BYPASS,
                "",
                "without encryption, the host network lets clients bypass the access control of %s"
                    + " (first close the tasks' ports in the host firewall, or use containers on"
                    + " another network)",
                UserText.some(names, NAMES_MAX)));
  }

  static List<Loss> of(ClusterState before, ClusterState after, ChangedService changed) {
    if (changed.is().getPendingDelete()) {
      return List.of();
    }
    var was = changed.was();
    var earlier = was == null ? List.<Bypass>of() : Bypasses.of(before, was.getSpec());
    var spec = changed.is().getSpec();
    return Bypasses.of(after, spec).stream()
        .filter(bypass -> earlier.stream().noneMatch(old -> covers(old, bypass)))
        .map(bypass -> ConsentLabels.require(toLoss(spec.getName(), bypass), List.of(changed)))
        .toList();
  }

  /// Finds the bypasses that a rollback opens by returning a service to the host network. Unlike a
  /// port, the network can't be left out. An update that has not completed has closed nothing yet.
  static List<Loss> ofRollback(ClusterState after, ChangedService changed) {
    var was = changed.was();
    if (changed.is().getPendingDelete() || (was != null && isStillOnHost(was))) {
      return List.of();
    }
    var spec = changed.is().getSpec();
    return Bypasses.of(after, spec).stream()
        .filter(bypass -> bypass.port() == null)
        .map(bypass -> toLoss(spec.getName(), bypass))
        .toList();
  }

  private static boolean isStillOnHost(Service service) {
    var isUnfinished = UpdateStates.isRolling(service) || UpdateStates.isPaused(service);
    return Networks.isOnHost(service.getSpec().getTaskTemplate())
        || (isUnfinished
            && service.hasPreviousSpec()
            && Networks.isOnHost(service.getPreviousSpec().getTaskTemplate()));
  }

  private static boolean covers(Bypass old, Bypass bypass) {
    return old.name().equals(bypass.name()) && old.protections().containsAll(bypass.protections());
  }

  private static Loss toLoss(String service, Bypass bypass) {
    return Losses.of(
        LossType.LOSS_TYPE_BYPASS,
        service,
        "%s lets clients of service %s bypass %s (%s)",
        bypass.describeWay(),
        service,
        bypass.describeProtections(),
        bypass.port() == null
            ? "run it as a container on another network, or turn on encryption with \"skein swarm"
                + " update --encrypt\", which closes its port on nodes that run as root"
            : "a route needs no published port: remove it, publish it on 127.0.0.1, or give it"
                + " allow=CIDR");
  }
}
