package dev.skein.node.support;

import static dev.skein.node.support.Findings.ok;
import static dev.skein.node.support.Findings.skipped;
/// Judges the replicated state. Pure.
import static dev.skein.node.support.Findings.warning;

import dev.skein.manager.explain.ServiceExplanation;
import dev.skein.model.Features;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.stream.Collectors;

final class ClusterChecks {
  private static final int NAMES_MAX = 10;

  private ClusterChecks() {}

  static List<Finding> of(ClusterState state, Instant now) {
    var cluster = state.cluster();
    if (cluster == null) {
      return List.of(skipped("state", "this manager has not loaded the cluster's state yet"));
    }
    var findings = new ArrayList<>(List.of(versions(state), services(state, now)));
    if (cluster.hasRootRotation()) {
      findings.add(
          warning(
              "root rotation",
              "it waits for every node. Start or remove the nodes that are down."));
    }
    return findings;
  }

  private static Finding versions(ClusterState state) {
    var nodes = new TreeMap<String, List<String>>();
    for (var node : state.nodes().values()) {
      var description = node.getDescription();
      if (description.hasEngine()) {
        var version =
            description.getEngine().getEngineVersion()
                + " (feature level "
                + Features.level(node)
                + ")";
        nodes.computeIfAbsent(version, _ -> new ArrayList<>()).add(description.getHostname());
      }
    }
    if (nodes.size() == 1) {
      return ok("versions", "all nodes run " + nodes.firstKey());
    }
    var seen = new StringJoiner("; ");
    nodes.forEach((version, names) -> seen.add(version + " on " + some(names)));
    return warning("versions", seen + ". Bring all nodes to one version: \"skein swarm upgrade\".");
  }

  private static Finding services(ClusterState state, Instant now) {
    var names =
        state.services().values().stream()
            .filter(service -> !service.getPendingDelete())
            .filter(service -> !ServiceExplanation.of(state, service, now).getAsDesired())
            .map(service -> service.getSpec().getName())
            .toList();
    return names.isEmpty()
        ? ok("services", "all are as desired")
        : warning(
            "services", "not as desired: " + some(names) + ". Run \"skein service explain NAME\".");
  }

  private static String some(List<String> names) {
    return names.stream().sorted().limit(NAMES_MAX).collect(Collectors.joining(", "))
        + (names.size() > NAMES_MAX ? " and " + (names.size() - NAMES_MAX) + " more" : "");
  }
}
