package dev.skein.manager.volume.plan;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.volume.state.SharePaths;
import dev.skein.manager.volume.state.Shares;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NetworkMounts;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeShares;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Records which mounts the nodes report as [Shares], on each service and in [SharePaths], and
/// releases the claims on them. Runs before the planners that claim data and place tasks.
public final class SharePlanner implements Planner {
  /// The reports that name a share, by node. Derived from the state.
  private final Map<String, NodeShares> reports = new HashMap<>();

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var services = new TreeSet<>(dirty.services());
    services.addAll(dirty.placedServices());
    for (var id : dirty.nodes()) {
      if (takeReport(state, id)) {
        services.addAll(state.services().keys());
      }
    }
    var nodes = new TreeSet<>(dirty.nodes());
    var distinct = services.isEmpty() ? Set.<NodeShares>of() : Set.copyOf(reports.values());
    var hasShares = !reports.isEmpty() || state.clusterOrEmpty().getSharePathsCount() > 0;
    var changed = new ArrayList<Service>();
    for (var id : services) {
      var service = state.service(id);
      if (service == null || (!hasShares && service.getSharesCount() == 0)) {
        continue;
      }
      var shares = sharesOf(state, service, distinct);
      if (!shares.equals(service.getSharesList())) {
        changed.add(service.toBuilder().clearShares().addAllShares(shares).build());
      } else if (!shares.isEmpty() && dirty.services().contains(id)) {
        // Only now, because a plan's changes may be committed one by one.
        nodes.addAll(reports.keySet());
      }
    }
    // The paths first, because only a change of a service's shares records them.
    recordPaths(state, changed, plan);
    changed.forEach(plan::update);
    for (var id : nodes) {
      var node = reports.containsKey(id) ? state.node(id) : null;
      if (node != null) {
        release(state, node, plan);
      }
    }
    return plan.build();
  }

  private static void recordPaths(ClusterState state, List<Service> services, Plan.Builder plan) {
    var shares =
        services.stream()
            .flatMap(service ->
                mountsOf(service).filter(it -> service.getSharesList().contains(it.source())))
            .toList();
    var cluster = SharePaths.addPaths(state, shares);
    if (cluster != null) {
      plan.update(cluster);
    }
  }

  /// Returns whether the node's report has changed.
  private boolean takeReport(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    if (node == null || node.getDescription().getShares().getSerializedSize() == 0) {
      return reports.remove(nodeId) != null;
    }
    var report = node.getDescription().getShares();
    return !report.equals(reports.put(nodeId, report));
  }

  /// @param reports the distinct ones, which are few, so that a local mount costs no scan of nodes
  private static List<String> sharesOf(
      ClusterState state, Service service, Set<NodeShares> reports) {
    return mountsOf(service)
        .filter(mount ->
            service.getSharesList().contains(mount.source())
                || SharePaths.contains(state, mount)
                || reports.stream().anyMatch(report -> NetworkMounts.contains(report, mount)))
        .filter(mount ->
            Shares.isReported(
                state, service, mount, node -> NodeRequirements.of(service).constraintsHold(node)))
        .map(DataMount::source)
        .distinct()
        .sorted()
        .toList();
  }

  /// Includes the mounts that a rollback would bring back.
  private static Stream<DataMount> mountsOf(Service service) {
    return Stream.concat(
            Stream.of(
                service.getSpec().getTaskTemplate(), service.getPreviousSpec().getTaskTemplate()),
            service.getRevisionsList().stream().map(SpecRevision::getTask))
        .flatMap(revision -> Shares.reportable(revision).stream())
        .distinct();
  }

  private static void release(ClusterState state, Node node, Plan.Builder plan) {
    var kept =
        node.getVolumeClaimsList().stream().filter(it -> !isOnShare(state, node, it)).toList();
    if (kept.size() < node.getVolumeClaimsCount()) {
      plan.update(node.toBuilder().clearVolumeClaims().addAllVolumeClaims(kept).build());
    }
  }

  private static boolean isOnShare(ClusterState state, Node node, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    return service != null
        && service.getSharesList().contains(claim.getVolume())
        && mountsOf(service)
            .anyMatch(it -> it.source().equals(claim.getVolume()) && Shares.isMounted(node, it));
  }
}
