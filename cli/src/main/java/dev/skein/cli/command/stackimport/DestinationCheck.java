package dev.skein.cli.command.stackimport;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.format.HumanUnits;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.NetworkView;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/// Finds what in the cluster and on the node stands in an import's way. It changes nothing.
///
/// @param notes gets what the user should read before agreeing
/// @param refusals gets what prevents the import
record DestinationCheck(
    ImportHosts hosts, ImportHost node, Set<String> notes, Set<String> refusals) {

  /// Returns the plan without the objects that the cluster has.
  ImportPlan ofCluster(ImportPlan plan, EngineClient client) throws IOException {
    var nodes = client.list("/nodes", Node.getDefaultInstance());
    var own = nodes.stream().filter(it -> it.getId().equals(node.fact("node"))).findAny();
    if (own.isEmpty() || !NodeStates.isActive(own.get())) {
      refusals.add(
          "%s is no active node of the cluster: name one with --to ssh://HOST"
              .formatted(node.name()));
      return plan;
    }
    var volumes =
        plan.copies().stream()
            .filter(it -> it.place() == Place.VOLUME)
            .map(Copy::destination)
            .toList();
    for (var service : client.list("/services", Service.getDefaultInstance())) {
      var spec = service.getSpec();
      var stack = spec.getLabelsOrDefault(ConvertedStack.STACK_LABEL, "");
      if (plan.names().contains(stack)) {
        refusals.add(
            "the cluster has a stack %1$s already: \"skein stack rm %1$s\" removes it, and keeps its volumes"
                .formatted(stack));
        continue;
      }
      spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
          .filter(mount -> volumes.contains(mount.getSource()))
          .forEach(mount ->
              refusals.add(
                  "the cluster's service %s uses the volume %s"
                      .formatted(spec.getName(), mount.getSource())));
    }
    checkOtherNodes(plan, nodes, volumes, client);
    return plan.with(missing(plan.creations(), client));
  }

  /// Refuses the ports that a firewall keeps closed where their clients arrive: on the node, and on
  /// Docker's machine if that is a node too. The stack would be healthy, and serve nobody.
  ///
  /// @param nodes all of the cluster
  /// @param isAccepted whether the user has agreed to closed ports
  void ofFirewalls(
      List<Node> nodes, ImportHost source, List<ServiceSpec> specs, boolean isAccepted) {
    var ids = List.of(node.fact("node"), source.fact("node"));
    var closed =
        nodes.stream()
            .filter(it -> ids.contains(it.getId()))
            .flatMap(it -> specs.stream().flatMap(spec -> ClosingPorts.explain(it, spec).stream()))
            .toList();
    (isAccepted ? notes : refusals).addAll(closed);
    if (!isAccepted && !closed.isEmpty()) {
      refusals.add(
          "unlike Docker's, Skein's published ports obey the firewall: open those that the internet"
              + " must reach, and add --accept-losses access if the others may stay closed");
    }
  }

  /// A proxy that finds its routes through Docker's socket stays healthy without any, so the import
  /// would succeed.
  ///
  /// @param services those that bind the socket
  void ofDockerSocket(Set<String> services) {
    if (node.fact("docker-socket").isEmpty()) {
      return;
    }
    for (var service : services) {
      notes.add(
          "service %s binds docker.sock, which on %s stays Docker's socket and shows none of the imported containers, so a proxy such as Traefik loses its routes: for Skein's socket, add \"docker-socket: always\" to /etc/skein/daemon.yaml there, and restart the daemon and then the service"
              .formatted(service, node.name()));
    }
  }

  /// A replica would go to another node's data, or to the node on which it once ran.
  private void checkOtherNodes(
      ImportPlan plan, List<Node> nodes, List<String> volumes, EngineClient client)
      throws IOException {
    for (var volume :
        client.get("/skein/v1/volumes", ClusterVolumeList.getDefaultInstance()).getVolumesList()) {
      if (volumes.contains(volume.getName())
          && !volume.hasRetired()
          && !volume.getNodeId().equals(node.fact("node"))) {
        refusals.add(
            "node %s has a volume %s: import to that node with --to, or run \"skein volume rm --node %1$s %2$s\" if you don't need its data"
                .formatted(volume.getNode(), volume.getName()));
      }
    }
    var services =
        plan.copies().stream()
            .filter(it -> it.place() != Place.PROJECT)
            .flatMap(it -> it.services().stream())
            .toList();
    for (var other : nodes.stream().filter(it -> !it.getId().equals(node.fact("node"))).toList()) {
      other.getVolumeClaimsList().stream()
          .filter(claim -> services.contains(claim.getService()))
          .forEach(claim ->
              refusals.add(
                  "an earlier service %s ran on node %s, and would return there: import to that node with --to, and then use \"skein volume move\""
                      .formatted(claim.getService(), other.getDescription().getHostname())));
    }
  }

  private List<Creation> missing(List<Creation> all, EngineClient client) throws IOException {
    var missing = new ArrayList<Creation>();
    for (var each : all) {
      if (!exists(each, client)) {
        missing.add(each);
      } else if (!each.kind().equals("network")) {
        notes.add(
            "the cluster has a %s %s already, and the import uses it as it is"
                .formatted(each.kind(), each.name()));
      }
    }
    return missing;
  }

  static boolean exists(Creation object, EngineClient client) throws IOException {
    var target = "/" + object.kind() + "s";
    // A secret is listed as a config without data.
    var names =
        switch (object.kind()) {
          case "secret", "config" ->
              client.list(target, Config.getDefaultInstance()).stream()
                  .map(it -> it.getSpec().getName());
          default ->
              client.list(target, NetworkView.getDefaultInstance()).stream()
                  .map(NetworkView::getName);
        };
    return names.anyMatch(object.name()::equals);
  }

  /// Checks that the copies fit, and replace nobody's files.
  void ofNode(ImportPlan plan) throws IOException {
    var needed = new TreeMap<String, Long>();
    var free = new HashMap<String, Long>();
    var neededInodes = new TreeMap<String, Long>();
    var freeInodes = new HashMap<String, Long>();
    for (var copy : plan.copies().stream().filter(Copy::goesToNode).toList()) {
      var found = node.ask("inspect", copy.destination());
      var described = hosts.get(copy.host()).describe(copy.path());
      var bytes = ImportHost.number(described, "bytes");
      var disk = found.getOrDefault("disk", "");
      needed.merge(disk, Math.max(0, bytes - ImportHost.number(found, "staged")), Long::sum);
      free.put(disk, ImportHost.number(found, "free"));
      if (found.containsKey("free-inodes")) {
        var files =
            ImportHost.number(described, "files") - ImportHost.number(found, "staged-files");
        neededInodes.merge(disk, Math.max(0, files), Long::sum);
        freeInodes.put(disk, ImportHost.number(found, "free-inodes"));
      }
      if (found.containsKey("full")
          && copy.place() == Place.PATH
          && !found.containsKey("imported")) {
        refusals.add(
            "%s has other files in %s: move them away".formatted(node.name(), copy.destination()));
      } else if (found.containsKey("full")) {
        notes.add(
            "%s has files in %2$s already, which are kept as %2$s.before-TIME"
                .formatted(node.name(), copy.destination()));
      }
    }
    needed.forEach((disk, bytes) -> {
      if (bytes > free.getOrDefault(disk, 0L)) {
        refusals.add(
            "the copies need %s in %s on %s, where %s are free"
                .formatted(
                    HumanUnits.bytes(bytes),
                    disk,
                    node.name(),
                    HumanUnits.bytes(free.getOrDefault(disk, 0L))));
      }
    });
    neededInodes.forEach((disk, inodes) -> {
      if (inodes > freeInodes.getOrDefault(disk, 0L)) {
        refusals.add(
            "the copies need %d inodes in %s on %s, where %d are free"
                .formatted(inodes, disk, node.name(), freeInodes.getOrDefault(disk, 0L)));
      }
    });
  }
}
