package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.SourceVolume;
import dev.skein.manager.stack.copy.SourceVolumes;
import dev.skein.manager.volume.remote.RemoteRepository;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.DataFrom;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/// What only the nodes can tell about a copy: their volumes and free space, and the backups.
///
/// @param snapshots of all stacks, the newest first; empty for a copy of the live volumes
public record CopyFacts(Inventories inventories, List<VolumeSnapshot> snapshots) {
  /// For a deployment that copies nothing.
  static final CopyFacts NONE = new CopyFacts(new Inventories(Map.of(), Map.of()), List.of());

  private static final Duration PATIENCE = Duration.ofSeconds(5);
  private static final Duration MEASURING_PATIENCE = Duration.ofSeconds(15);

  /// Asks the nodes, and waits. The caller has checked the user's rights.
  static CopyFacts ask(ClusterState state, DataFrom from, VolumeQueries nodes, boolean isAdmin)
      throws Rejection, InterruptedException {
    var ready = state.nodes().values().stream().filter(NodeStates::isReady).toList();
    var inventories = nodes.inventories(ready, List.of(), PATIENCE);
    if (from.hasTime()) {
      return new CopyFacts(inventories, snapshots(state, nodes, isAdmin));
    }
    // A volume that takes too long to measure counts with its last known size.
    var live = SourceVolumes.live(state, from.getStack());
    var holders =
        ready.stream()
            .filter(node -> inventories.byNode().containsKey(node.getId()))
            .filter(node -> live.stream().anyMatch(each -> each.nodeId().equals(node.getId())))
            .toList();
    var names = live.stream().map(SourceVolume::name).distinct().toList();
    inventories.byNode().putAll(nodes.inventories(holders, names, MEASURING_PATIENCE).byNode());
    return new CopyFacts(inventories, List.of());
  }

  private static List<VolumeSnapshot> snapshots(
      ClusterState state, VolumeQueries nodes, boolean isAdmin)
      throws Rejection, InterruptedException {
    try {
      var found = new RemoteRepository(nodes, "").list(state, "", List.of());
      if (found.getWarningsCount() > 0) {
        throw Rejection.precondition("%s. It may have the backup to copy", found.getWarnings(0));
      }
      return found.getSnapshotsList();
    } catch (Rejection unreadable) {
      // restic's errors may quote the repository's address and account.
      throw isAdmin
          ? unreadable
          : Rejection.precondition(
              "the backups can't be listed: an admin sees why with \"skein volume snapshots\"");
    }
  }
}
