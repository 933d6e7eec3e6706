package dev.skein.manager.service.query;

import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmCard;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;

/// Finds running tasks that have the same MAC address on one LAN, such as two machines from one
/// image. Networks with the same parent count as one LAN. Pure.
public final class DuplicateMacs {
  private DuplicateMacs() {}

  private record Station(String parent, String mac) {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var problems = new ArrayList<Problem>();
    var owners = new HashMap<Station, Task>();
    for (var network : state.objects(Kinds.NETWORK).values()) {
      if (!Lans.isLan(network.getSpec())) {
        continue;
      }
      var parent = network.getSpec().getOptionsOrThrow(Lans.PARENT_OPTION);
      for (var id : new TreeSet<>(NetworkCatalog.holders(state, network.getId()))) {
        var task = state.task(id);
        if (task == null || !TaskStates.isRunning(task) || SlotHistory.isLost(task, state)) {
          continue;
        }
        var station = mac(task, network.getId()).map(mac -> new Station(parent, mac)).orElse(null);
        var other = station == null ? null : owners.putIfAbsent(station, task);
        if (station != null && other != null) {
          problems.add(problem(state, task, other, station));
          problems.add(problem(state, other, task, station));
        }
      }
    }
    return problems;
  }

  /// What the guest's node reports, or else the fixed address, or else a container's own.
  private static Optional<String> mac(Task task, String networkId) {
    var attachment =
        task.getAttachmentsList().stream()
            .filter(each -> each.getNetworkId().equals(networkId))
            .findFirst()
            .orElseThrow();
    return task.getStatus().getVm().getCardsList().stream()
        .filter(card -> card.getNetworkId().equals(networkId))
        .map(VmCard::getMacAddress)
        .findFirst()
        .or(() -> Optional.of(attachment.getMacAddress()).filter(mac -> !mac.isEmpty()))
        .or(() -> attachment.getAddressesList().stream().findFirst().map(Networks::mac));
  }

  private static Problem problem(ClusterState state, Task task, Task other, Station station) {
    var service = Objects.requireNonNull(state.service(task.getServiceId())).getSpec().getName();
    var cause =
        "Replicas %s and %s both have the MAC address %s on %s, so each loses traffic."
            .formatted(
                ServiceStates.replicaName(state, task.getId()),
                ServiceStates.replicaName(state, other.getId()),
                station.mac(),
                station.parent());
    var repair =
        "Stop one of them, or give it another address with \"skein service update --network-rm"
            + " NETWORK --network-add NETWORK,mac-address=MAC SERVICE\".";
    return Problems.failing(
            ProblemType.PROBLEM_TYPE_DUPLICATE_MAC, "service", service, cause, repair)
        .setService(service)
        .build();
  }
}
