package dev.skein.manager.upgrade.admission;

import static dev.skein.proto.v1.RebootState.REBOOT_STATE_FAILED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_STOPPED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_WAITING;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.vm.admission.DiskWarnings;
import dev.skein.manager.volume.admission.MountWarnings;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.manager.volume.plan.DrainMovePlanner;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Starts or stops a reboot. Its warnings say what the reboot will interrupt.
///
/// @param id id of a new reboot
public record ChangeReboot(RebootRequest request, String id, Instant now)
    implements Mutation.WithRules {
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final int TIMEOUT_SECONDS_MIN = 30;
  private static final int MACHINES_NAMED_MAX = 10;
  private static final String EPHEMERAL =
      "node %s is ephemeral: if it is not back within --timeout, it can be removed, and"
          + " replicas with data on it wait until it joins again";

  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var forms = Stream.of(request.getNodesCount() > 0, request.getAll(), request.getStop());
    if (forms.filter(given -> given).count() != 1) {
      throw Rejection.invalid("give one of Nodes, All and Stop");
    }
    var cluster = ObjectLookup.cluster(state).toBuilder();
    var warnings = new ArrayList<String>();
    cluster.setReboot(request.getStop() ? stop(cluster.getReboot()) : start(state, warnings));
    return AdmissionResult.of(cluster.getId(), ChangeSets.update(cluster.build())).with(warnings);
  }

  private static Reboot.Builder stop(Reboot reboot) throws Rejection {
    if (reboot.getState() == REBOOT_STATE_FAILED) {
      return reboot.toBuilder().setState(REBOOT_STATE_STOPPED).clearInterrupted();
    }
    if (!Reboots.isRunning(reboot)) {
      throw Rejection.precondition("no reboot is running");
    }
    return reboot.toBuilder().setStopping(true);
  }

  private Reboot.Builder start(ClusterState state, List<String> warnings) throws Rejection {
    var timeout = request.hasTimeout() ? request.getTimeout() : Times.proto(TIMEOUT);
    UpgradeAdmission.requireWithin("timeout", timeout.getSeconds(), TIMEOUT_SECONDS_MIN);
    UpgradeAdmission.requireIdle(state);
    var nodes = nodes(state);
    var refusals = new ArrayList<String>();
    var interruptions = new ArrayList<String>();
    for (var node : nodes) {
      var stranded = new StrandedReplicas(state, node, now);
      refusal(node)
          .or(stranded::excess)
          .ifPresent(why -> refusals.add(NodeNames.of(node) + ": " + why));
      interruptions.addAll(interruptions(state, node, stranded));
    }
    if (!refusals.isEmpty()) {
      throw Rejection.precondition(
          "nothing was changed, because these nodes cannot reboot (name the others):\n  %s",
          String.join("\n  ", VolumeWarnings.limited(refusals, "and %d more")));
    }
    // Interruptions don't displace the warnings about data.
    var ids = nodes.stream().map(Node::getId).toList();
    warnings.addAll(DiskWarnings.ofReboot(state, ids));
    warnings.addAll(MountWarnings.ofReboot(state, ids));
    var ephemeral = nodes.stream().filter(it -> it.getSpec().getEphemeral()).map(NodeNames::of);
    warnings.addAll(
        VolumeWarnings.limited(
            ephemeral.map(EPHEMERAL::formatted).collect(Collectors.toList()),
            "%d more nodes are ephemeral"));
    if (nodes.stream().anyMatch(Node::hasManagerStatus)) {
      warnings.addAll(ofManagers(state));
    }
    warnings.addAll(VolumeWarnings.limited(interruptions, "%d more warnings are left out"));
    return Reboot.newBuilder()
        .setId(id)
        .setState(REBOOT_STATE_WAITING)
        .setMessage("Nodes to reboot: %d.".formatted(nodes.size()))
        .setTimeout(Times.proto(Duration.ofSeconds(timeout.getSeconds())))
        .setSince(Times.timestamp(now))
        .addAllNodeIds(ids);
  }

  /// All nodes are those that are not switched off on purpose.
  private Collection<Node> nodes(ClusterState state) throws Rejection {
    var nodes = new LinkedHashSet<Node>();
    for (var ref : request.getNodesList()) {
      nodes.add(ObjectLookup.node(state, ref));
    }
    if (request.getAll()) {
      nodes.addAll(state.nodes().values());
      nodes.removeIf(node ->
          NodeStates.isDown(node) && !NodeStates.isActive(node) && !node.hasManagerStatus());
    }
    return nodes;
  }

  /// Returns why the node can't follow an order to reboot.
  public static Optional<String> refusal(Node node) {
    if (!NodeStates.isReady(node)) {
      return Optional.of("it is not ready");
    }
    return Optional.of(node.getDescription().getBoot().getRefusal()).filter(it -> !it.isEmpty());
  }

  private static List<String> interruptions(
      ClusterState state, Node node, StrandedReplicas stranded) {
    var name = NodeNames.of(node);
    var warnings = new ArrayList<>(DrainMovePlanner.warnings(state, node, MACHINES_NAMED_MAX));
    warnings.addAll(MountWarnings.ofDrain(state, node));
    for (var service : stranded.services()) {
      warnings.add(
          "the replicas of service %s on node %s stop until it is back, because no other node can take them"
              .formatted(service, name));
    }
    return warnings;
  }

  private static List<String> ofManagers(ClusterState state) throws Rejection {
    var warnings = new ArrayList<String>();
    if (state.nodes().size() == 1) {
      warnings.add(
          "the cluster has one node, so all services stop until it is back, whatever their"
              + " --max-unavailable");
    } else if (Reboots.hasNoSpareManager(state)) {
      warnings.add(
          "the cluster has fewer than three managers, so it takes no commands and replaces no"
              + " task while a manager reboots");
    }
    if (!ObjectLookup.cluster(state).getUnlockKey().isEmpty()) {
      warnings.add(
          "the cluster has autolock, so run 'skein swarm unlock' on each manager after its reboot");
    }
    return warnings;
  }
}
