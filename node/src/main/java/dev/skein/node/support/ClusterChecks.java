package dev.skein.node.support;

import static dev.skein.node.support.Findings.ok;
import static dev.skein.node.support.Findings.skipped;
import static dev.skein.node.support.Findings.some;
import static dev.skein.node.support.Findings.warning;

import dev.skein.common.time.Times;
import dev.skein.manager.image.query.ImageProblems;
import dev.skein.manager.network.HostNetworks;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.route.state.ClosedRoutePorts;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.state.ClosedPorts;
import dev.skein.manager.volume.query.VolumeProblems;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// Reports the cluster's problems, and gives advice on what is no problem yet, such as a cluster
/// without a schedule for backups. Pure.
final class ClusterChecks {
  private static final int NAMES_MAX = 10;
  private static final int CLOSED_PORTS_MAX = 50;

  /// Long enough for weekly backups.
  private static final Duration BACKUP_OLD = Duration.ofDays(8);

  private ClusterChecks() {}

  static List<Finding> of(ClusterState state, List<Problem> problems, Instant now) {
    var cluster = state.cluster();
    if (cluster == null) {
      return List.of(skipped("state", "this manager has not loaded the cluster's state yet"));
    }
    var findings =
        new ArrayList<>(List.of(versions(state), services(state, now), backup(cluster, now)));
    var repositories = BackupRepositories.names(state);
    if (!repositories.isEmpty() && cluster.getSpec().getBackup().getRepository().isEmpty()) {
      findings.add(
          skipped(
              "recovery",
              ("no repository has the swarm's state and images, so none can bring it back. Run"
                      + " \"skein swarm update --backup-schedule @hourly --backup-repository %s\".")
                  .formatted(repositories.getFirst())));
    }
    if (!state.objects(Kinds.IMAGE).isEmpty()) {
      findings.add(images(state));
    }
    if (!ClusterRoutes.isEmpty(state)) {
      findings.add(ok("routes", "nodes serve them, and no certificate is missing or overdue"));
    }
    findings.addAll(volumes(state, now));
    findings.addAll(subnets(state));
    findings.addAll(closedPorts(state));
    if (cluster.hasRootRotation()) {
      findings.add(
          warning(
              "root rotation",
              "it waits for every node. Start or remove the nodes that are down."));
    }
    var upgrade = cluster.getUpgrade();
    if (cluster.hasUpgrade() && upgrade.getState() != UpgradeState.UPGRADE_STATE_COMPLETED) {
      findings.add(
          warning("upgrade", "not complete; see \"skein swarm upgrade\": " + upgrade.getMessage()));
    }
    var found = ProblemFindings.of(state, problems);
    var troubled = found.stream().map(Finding::getCheck).collect(Collectors.toSet());
    // A failed backup also replaces the advice on its age.
    findings.removeIf(each ->
        troubled.contains(each.getCheck())
            && (each.getPassed() || each.getCheck().equals("backup")));
    findings.addAll(found);
    findings.sort(Comparator.comparing(Finding::getCheck));
    return findings;
  }

  private static Finding backup(Cluster cluster, Instant now) {
    if (!cluster.getSpec().hasBackup()) {
      return warning(
          "backup", "none is scheduled. See --backup-schedule in \"skein swarm update --help\".");
    }
    var status = cluster.getBackupStatus();
    var age = Duration.between(Times.instant(status.getLastSuccessAt()), now);
    var seen =
        status.hasLastSuccessAt()
            ? "the last good one is %d h %d min old (%s on %s)"
                .formatted(age.toHours(), age.toMinutesPart(), status.getFile(), status.getNode())
            : "none has succeeded yet";
    var advice =
        ". Make one now with \"skein swarm backup FILE\"; this check counts only scheduled"
            + " backups.";
    return status.hasLastSuccessAt() && age.compareTo(BACKUP_OLD) < 0
        ? ok("backup", seen)
        : warning("backup", seen + advice);
  }

  /// Only informs, because the admin may want these ports closed.
  private static List<Finding> closedPorts(ClusterState state) {
    var details = new ArrayList<String>();
    for (var service : state.services().values()) {
      for (var port : service.getEndpoint().getPortsList()) {
        ClosedPorts.explain(state, service, port)
            .forEach(why -> details.add("service " + service.getSpec().getName() + ": " + why));
      }
    }
    var routes = ClusterRoutes.all(state).stream().map(ClusterRoutes.Entry::route).toList();
    ClosedRoutePorts.explain(state, routes).forEach(why -> details.add("routes: " + why));
    details.sort(null);
    if (details.size() > CLOSED_PORTS_MAX) {
      details.subList(CLOSED_PORTS_MAX, details.size()).clear();
      details.add("there are more, which \"skein route public\" lists");
    }
    return details.stream().map(detail -> skipped("closed ports", detail)).toList();
  }

  private static List<Finding> subnets(ClusterState state) {
    var hosts = new HostNetworks(state);
    var findings = new ArrayList<Finding>();
    for (var network : NetworkCatalog.all(state)) {
      for (var hidden :
          NetworkCatalog.isPredefined(network) ? List.<String>of() : hosts.hiddenBy(network)) {
        var detail =
            "network %s: %s. If they must, move its services to a network with another subnet."
                .formatted(network.getSpec().getName(), hidden);
        findings.add(warning("subnets", detail).toBuilder().setAdvisory(true).build());
      }
    }
    return findings.stream().limit(NAMES_MAX).toList();
  }

  static Finding images(ClusterState state) {
    var scarce = ImageProblems.scarce(state);
    if (scarce.isEmpty()) {
      return ok("images", "each has two copies");
    }
    var others = scarce.stream().skip(1).map(StoredImages::name).toList();
    return warning(
        "images",
        StoredImages.shortage(state, scarce.getFirst())
            + (others.isEmpty() ? "" : ". Also short of copies: " + some(others, NAMES_MAX))
            + ". See \"skein image ls --cluster\".");
  }

  /// A volume without backups may be a cache, so it does not affect even a strict exit code.
  private static List<Finding> volumes(ClusterState state, Instant now) {
    var check = "volume backups";
    var volumes = new VolumeBackupStates(state, now).all();
    var findings = new ArrayList<Finding>();
    new VolumeProblems(state, now)
        .missingBackups(volumes)
        .forEach(text -> findings.add(skipped(check, text)));
    if (findings.isEmpty() && !volumes.isEmpty()) {
      findings.add(ok(check, "each replica's volume has one, and none is overdue"));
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
                + FeatureLevels.level(node)
                + ")";
        nodes.computeIfAbsent(version, _ -> new ArrayList<>()).add(description.getHostname());
      }
    }
    if (nodes.size() == 1) {
      return ok("versions", "all nodes run " + nodes.firstKey());
    }
    var seen = new StringJoiner("; ");
    nodes.forEach((version, names) -> seen.add(version + " on " + some(names, NAMES_MAX)));
    return warning(
        "versions",
        seen + ". Bring all nodes to one version: \"skein swarm upgrade --package FILE\".");
  }

  private static Finding services(ClusterState state, Instant now) {
    var names =
        state.services().values().stream()
            .filter(service -> !service.getPendingDelete())
            .filter(
                service -> !ServiceExplanation.withoutRefusals(state, service, now).getAsDesired())
            .map(service -> service.getSpec().getName())
            .toList();
    return names.isEmpty()
        ? ok("services", "all are as desired")
        : warning(
            "services",
            "not as desired: " + some(names, NAMES_MAX) + ". Run \"skein service explain NAME\".");
  }
}
