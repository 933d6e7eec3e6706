package dev.skein.system.sim;

import dev.skein.manager.session.dispatch.DispatchEffect;
import dev.skein.manager.session.dispatch.DispatcherCore;
import dev.skein.manager.session.dispatch.Takeover;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.state.IdSource;
import dev.skein.worker.agent.mesh.MeshView;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/// Follows one node's tables through all its sessions, and compares them with those that a new
/// leader would send to a node that has none.
final class TableInvariant {
  static final String MESH_RESUMED = "a session resumes the mesh's table";
  static final String MESH_CAUGHT_UP = "a session gets the changes of the mesh that it missed";
  static final String NETWORKS_RESUMED = "a session resumes the networks";
  static final String NETWORKS_CAUGHT_UP = "a session gets the changes of peers that it missed";

  private final SimulatedCluster cluster;
  private final MeshView mesh = new MeshView(List.of());
  private NetworkTable networks = NetworkTable.EMPTY;
  private boolean awaitsMesh;

  TableInvariant(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  void opened() {
    awaitsMesh = true;
  }

  void received(DispatcherMessage message) {
    if (message.hasMesh()) {
      var update = message.getMesh();
      mesh.update(update);
      if (awaitsMesh && !update.getComplete()) {
        cluster.reach(update.getSerializedSize() == 0 ? MESH_RESUMED : MESH_CAUGHT_UP);
      }
      awaitsMesh = false;
    } else if (message.hasNetworks()) {
      var update = message.getNetworks();
      networks = networks.with(update);
      if (update.getSequence() == 1 && !update.getComplete()) {
        cluster.reach(update.getPeersCount() == 0 ? NETWORKS_RESUMED : NETWORKS_CAUGHT_UP);
      }
    }
  }

  /// The table that differs from the cluster's state; null if none does.
  ///
  /// @param hello of the node, without the versions of its tables
  @Nullable String whyNot(String nodeId, AgentHello hello, Instant now) {
    var leader =
        new DispatcherCore(
            "manager", new IdSource(new Random(0)), cluster.state(), new Takeover(false, ""), now);
    var wanted = new TableInvariant(cluster);
    for (var effect : leader.opened(1, nodeId, "", hello, now)) {
      if (effect instanceof DispatchEffect.Send(var _, var message)) {
        wanted.received(message);
      }
    }
    if (!meshTable().equals(wanted.meshTable())) {
      return "node %s has the mesh table %s, not %s"
          .formatted(nodeId, meshTable(), wanted.meshTable());
    }
    return networkTable().equals(wanted.networkTable())
        ? null
        : "node %s has the networks %s, not %s"
            .formatted(nodeId, networkTable(), wanted.networkTable());
  }

  /// The order of endpoints depends on the updates, and means nothing.
  private List<MeshService> meshTable() {
    return mesh.table(_ -> false).stream()
        .map(service ->
            service.toBuilder()
                .clearEndpoints()
                .addAllEndpoints(
                    service.getEndpointsList().stream()
                        .sorted(Comparator.comparing(MeshEndpoint::getTaskId))
                        .toList())
                .build())
        .toList();
  }

  private NetworkUpdate networkTable() {
    return networks.whole();
  }
}
