package dev.skein.manager.service.update;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.ImageFetch;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Has a task's node fetch the new images before an update stops the task. The successor itself
/// can't do that: it gets no node while the old task has the capacity, port or address it needs.
/// Only a node that will take the successor is asked, because another node's answer says nothing.
record NextImages(ClusterState state, Service service, Instant now) {
  /// Why a task must keep running.
  ///
  /// @param hasFailed false while the node is still fetching
  record Lack(String reason, boolean hasFailed) {}

  /// Returns null if the old task may stop. Otherwise asks its node, unless that was done.
  ///
  /// @param place the node that will take the successor
  @Nullable Lack require(Task old, Node place, Plan.Builder plan) {
    var before = SpecRevisions.template(service, old.getSpecVersion());
    var after = service.getSpec().getTaskTemplate();
    var names = TaskImages.of(after);
    if (!place.getId().equals(old.getNodeId())
        || Set.copyOf(TaskImages.of(before)).containsAll(names)
        || RuntimeKind.of(before) != RuntimeKind.of(after)
        || !canTell(place)) {
      return null;
    }
    var request =
        ImageFetch.newBuilder()
            .addAllNames(names)
            .setWithoutPull(PullPolicy.isNever(after))
            .setUpdateStartedAt(
                UpdateStates.isRolling(service)
                    ? service.getUpdateStatus().getStartedAt()
                    : Times.timestamp(now))
            .build();
    if (!old.getNextImages().equals(request)) {
      plan.update(old.toBuilder().setNextImages(request).build());
    }
    var result = old.getStatus().getNextImages();
    var images = String.join(" and ", names);
    if (!TaskImages.answers(old.getStatus(), request)) {
      return new Lack("node %s is still fetching %s".formatted(NodeNames.of(place), images), false);
    }
    return result.getErr().isEmpty()
        ? null
        : new Lack(
            "node %s can't fetch %s: %s".formatted(NodeNames.of(place), images, result.getErr()),
            true);
  }

  /// Whether the node understands the request.
  private boolean canTell(Node node) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS.getNumber()
        && FeatureLevels.level(node) >= Feature.FEATURE_SAFE_DEFAULTS.getNumber();
  }
}
