package dev.skein.chaos.exercise;

import dev.skein.chaos.lab.Lab;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Finds and restarts the hosts that a participant switches off.
final class PowerOff {

  private PowerOff() {}

  /// Returns the names of the hosts that are off.
  static List<String> off(Lab lab) throws IOException {
    var off = new ArrayList<String>();
    for (var node : lab.nodes()) {
      if (!node.isRunning()) {
        off.add(node.name());
      }
    }
    return off;
  }

  /// Returns a sentence for each host that is off with replicas, whose tasks keep their last state.
  static List<String> tooEarly(Lab lab) throws IOException {
    var off = off(lab);
    var names = lab.ask(client -> client.names("/nodes", "Description.Hostname"));
    return lab.list("/tasks").asList().stream()
        .filter(task -> Json.number(task, "Slot", 0) > 0)
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .map(task -> names.getOrDefault(Json.text(task, "NodeID"), ""))
        .filter(off::contains)
        .distinct()
        .map(name -> name + " was switched off while it had replicas")
        .toList();
  }

  /// Starts all hosts, and gives them tasks again.
  static void undo(Lab lab) throws IOException {
    for (var node : lab.nodes()) {
      node.start();
    }
    lab.leader(ExerciseContext.PATIENCE);
    if (Json.text(lab.object("/swarm"), "Rearrangement.State").equals("moving")) {
      lab.skein("swarm consolidate --stop");
    }
    for (var node : lab.list("/nodes")) {
      if (!Json.text(node, "Spec.Availability").equals("active")) {
        lab.skein("node update --availability active", Json.text(node, "ID"));
      }
    }
  }
}
