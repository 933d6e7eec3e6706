package dev.skein.chaos.experiment;

import com.google.gson.JsonElement;
import dev.skein.chaos.experiment.QuorumGuard.Voter;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.workload.ManagerEndpoint;
import dev.skein.chaos.workload.ManagerObserver;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;

/// Reads the managers' states through the cluster's API: its view of all managers, and the applied
/// index of each manager that can be asked. Thread-safe.
record ApiManagerStates(ChaosCluster cluster) implements QuorumGuard.VoterSource {

  private static final int ANSWER_SECONDS = 3;

  @Override
  public List<Voter> voters(Set<String> silent) throws IOException {
    var asked = cluster.entries().stream().filter(entry -> !silent.contains(entry.name())).toList();
    var voters = new ArrayList<Voter>();
    if (asked.isEmpty()) {
      throw new IOException("no manager can be asked");
    }
    for (var node :
        ManagerEndpoint.askInTurn(asked, ANSWER_SECONDS, client -> client.list("/nodes"))) {
      if (Json.text(node, "Spec.Role").equals("manager")) {
        var name = name(node);
        var entry = asked.stream().filter(each -> each.name().equals(name)).findFirst();
        voters.add(
            new Voter(
                name,
                Json.text(node, "ManagerStatus.Reachability"),
                entry.isPresent(),
                entry.map(ApiManagerStates::index).orElse(OptionalLong.empty())));
      }
    }
    return voters;
  }

  private String name(JsonElement node) {
    var id = Json.text(node, "ID");
    return cluster.nodes().stream()
        .filter(member -> member.id().equals(id))
        .findFirst()
        .map(member -> member.name())
        .orElseGet(() -> Json.text(node, "Description.Hostname"));
  }

  private static OptionalLong index(ManagerEndpoint manager) {
    try {
      // This call needs no clock.
      return OptionalLong.of(new ManagerObserver(manager, ANSWER_SECONDS, () -> 0).copy().index());
    } catch (IOException e) {
      return OptionalLong.empty();
    }
  }
}
