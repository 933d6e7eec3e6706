package dev.skein.manager.volume.placement;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.proto.v1.AbandonedData;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Decides what a service update asks of its replicas' data: to abandon it, or to move it off the
/// nodes that the constraints exclude. Pure.
public final class DataRequests {
  static final String ABANDON_LABEL = "skein.abandon-data";
  static final String MOVE_LABEL = "skein.move-volumes";

  private DataRequests() {}

  /// Adds what the spec's labels ask for, for clients without the flags. A label acts only in the
  /// update that adds it or changes its value, so one that is left in place does nothing later.
  /// Never call this for a rollback, which may bring an old label back.
  public static UpdateServiceRequest withLabels(ClusterState state, UpdateServiceRequest request)
      throws Rejection {
    var labels = request.getSpec().getLabelsMap();
    if (request.getPromote()
        || (!labels.containsKey(ABANDON_LABEL) && !labels.containsKey(MOVE_LABEL))) {
      return request;
    }
    var stored = ObjectLookup.service(state, request.getRef()).getSpec();
    var extended = request.toBuilder();
    var known = listedSlots(stored);
    for (var slot : listedSlots(request.getSpec())) {
      if (known.contains(slot)) {
        continue;
      } else if (!slot.matches("[1-9][0-9]{0,8}")) {
        throw Rejection.invalid("the label %s takes slot numbers, such as 1 or 1,3", ABANDON_LABEL);
      }
      extended.addAbandonSlots(Integer.parseInt(slot));
    }
    var move = labels.getOrDefault(MOVE_LABEL, "false");
    if (!move.equals("false") && !move.equals(stored.getLabelsMap().get(MOVE_LABEL))) {
      extended.setMoveVolumes(true);
    }
    return extended.build();
  }

  private static Set<String> listedSlots(ServiceSpec spec) {
    return Stream.of(spec.getLabelsOrDefault(ABANDON_LABEL, "").split(","))
        .map(String::strip)
        .filter(slot -> !slot.isEmpty())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /// Decides a request that only abandons data.
  public static AdmissionResult abandon(
      ClusterState state, UpdateServiceRequest request, Instant now) throws Rejection {
    var service = ObjectLookup.service(state, request.getRef());
    var abandoned = abandon(state, service, request.getAbandonSlotsList(), now);
    for (int slot : request.getAbandonSlotsList()) {
      if (!AbandonedVolumes.find(abandoned, slot).getPending()) {
        throw Rejection.precondition(
            "%s.%s has no data that pins it to a node",
            service.getSpec().getName(), Integer.toUnsignedString(slot));
      }
    }
    return AdmissionResult.of(service.getId(), ChangeSets.update(abandoned));
  }

  /// Adds the request's abandonments and moves to an admitted update. The service's change stays
  /// the first.
  public static AdmissionResult addTo(
      AdmissionResult update, ClusterState state, UpdateServiceRequest request, Instant now)
      throws Rejection {
    if (request.getAbandonSlotsCount() == 0 && !request.getMoveVolumes()) {
      return update;
    }
    var changes = new ArrayList<>(update.changes());
    var service =
        abandon(
            state, changes.getFirst().getUpdate().getService(), request.getAbandonSlotsList(), now);
    changes.set(0, ChangeSets.update(service));
    var abandoned = new AdmissionResult(update.id(), changes, update.warnings());
    return request.getMoveVolumes()
        ? ConstraintConflicts.addMoves(abandoned, state, now)
        : abandoned;
  }

  /// Releases the slots from one node after the other, because data elsewhere would pin them next.
  private static Service abandon(
      ClusterState state, Service service, List<Integer> slots, Instant now) {
    var requirements = NodeRequirements.of(service);
    var changed = service;
    // A repeated request renews the permission.
    for (var abandoned : service.getAbandonedDataList()) {
      if (abandoned.getPending() && slots.contains(abandoned.getSlot())) {
        changed = AbandonedVolumes.without(changed, abandoned.getSlot());
      }
    }
    for (var isDone = slots.isEmpty(); !isDone; ) {
      var before = changed;
      for (var home : requirements.data(state, before).homes().entrySet()) {
        if (slots.contains(home.getKey())) {
          changed = release(state, changed, home.getKey(), home.getValue().node().getId(), now);
        }
      }
      isDone = changed.equals(before);
    }
    return changed;
  }

  private static Service release(
      ClusterState state, Service service, int slot, String nodeId, Instant now) {
    var abandoned = AbandonedVolumes.find(service, slot);
    var nodeIds = new TreeSet<>(abandoned.getNodeIdsList());
    nodeIds.removeIf(id -> VolumeClaimHolders.find(state, id) == null);
    nodeIds.add(nodeId);
    var placed =
        state.tasksOfSlot(service.getId(), slot).stream()
            .filter(task -> !task.getNodeId().isEmpty())
            .map(Task::getId)
            .sorted()
            .toList();
    return AbandonedVolumes.with(
        service,
        AbandonedData.newBuilder()
            .setSlot(slot)
            .setPending(true)
            .setSince(Times.timestamp(now))
            .addAllNodeIds(nodeIds)
            .addAllTaskIds(placed)
            .build());
  }
}
