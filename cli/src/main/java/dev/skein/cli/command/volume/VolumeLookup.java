package dev.skein.cli.command.volume;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.SystemInfo;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/// Finds the node of the volume that `volume inspect` or `volume rm` names. On a manager that may
/// be any node. Elsewhere, and without a leader, it is the daemon's own.
record VolumeLookup(CommandContext context, Arguments arguments, EngineClient client) {
  static final Flag NODE =
      Flag.string("node", "node", "Node that has the volume, or 'self' for this node");

  static final int UNAVAILABLE = 503;

  /// Returns the path of the volume that replicas use, or else of the only one with this name.
  RequestTarget findToRead(String name) throws IOException {
    return find(name, false);
  }

  /// Returns the path of the only volume with this name.
  RequestTarget findToRemove(String name) throws IOException {
    return find(name, true);
  }

  private RequestTarget find(String name, boolean isRemoval) throws IOException {
    var local = RequestTarget.of("/volumes", name);
    var node = arguments.text("node", "");
    if (node.equals("self")) {
      client.requireOwnHost();
      return local;
    } else if (arguments.has("node")) {
      return onNode(ForEachArgument.requireName(node), name);
    }
    var swarm = client.get("/info", SystemInfo.getDefaultInstance()).getSwarm();
    if (!swarm.getControlAvailable()) {
      return local;
    }
    var found = list(name);
    found.getWarningsList().forEach(context::warn);
    var holders = found.getVolumesList().stream().filter(each -> !each.hasRetired()).toList();
    var used = holders.stream().filter(each -> each.getReplicasCount() > 0).toList();
    if (!isRemoval && used.size() == 1) {
      holders = used;
    }
    if (holders.size() > 1) {
      throw new FailureException(
          "the nodes %s each have a volume %s: choose one with --node"
              .formatted(
                  holders.stream().map(ClusterVolume::getNode).collect(Collectors.joining(", ")),
                  name));
    }
    if (holders.isEmpty() || holders.getFirst().getNodeId().equals(swarm.getNodeId())) {
      return local;
    }
    var holder = holders.getFirst();
    if (isRemoval && isAnotherNodeSilent(found.getWarningsList(), holder)) {
      throw new FailureException(
          "a node that did not respond may have a volume %1$s too: to remove the one on %2$s, add --node %2$s"
              .formatted(name, holder.getNode()));
    }
    return onNode(holder.getNodeId(), name);
  }

  private static boolean isAnotherNodeSilent(List<String> warnings, ClusterVolume holder) {
    return warnings.stream().anyMatch(text -> !text.contains("node " + holder.getNode() + ":"));
  }

  private ClusterVolumeList list(String name) throws IOException {
    var target = RequestTarget.of("/skein/v1/volumes").with("name", name).toString();
    try {
      return client.get(target, ClusterVolumeList.getDefaultInstance());
    } catch (ApiException e) {
      if (e.status() != UNAVAILABLE) {
        throw e;
      }
      var warning = "only this node's volumes were searched: " + e.getMessage();
      return ClusterVolumeList.newBuilder().addWarnings(warning).build();
    }
  }

  private static RequestTarget onNode(String node, String name) {
    return RequestTarget.of(
        RequestTarget.of("/skein/v1/nodes", node).path("/volumes").toString(), name);
  }
}
