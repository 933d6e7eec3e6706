package dev.skein.manager.admission;

import com.google.protobuf.Message;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ContainerRules;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ClusterState;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/// Checks a change before a manager forwards it to a leader of level 1. Such a leader predates
/// feature levels: it would store an unknown setting and run the tasks without that setting.
public final class LegacyLeader {

  private LegacyLeader() {}

  /// Returns why a change must not be sent to the leader, or null if it may be sent.
  ///
  /// @param leader the leader's Raft id
  public static @Nullable Status refusal(ClusterState state, String leader, Message request) {
    if (!predatesLevels(state, leader)) {
      return null;
    }
    try {
      Admission.requireKnown(state, withoutEmptySettings(request));
      return null;
    } catch (Rejection newer) {
      return newer.getStatus();
    }
  }

  private static boolean predatesLevels(ClusterState state, String leader) {
    return FeatureLevels.level(state.cluster()) == Feature.FEATURE_BASE_VALUE
        && state.nodes().values().stream()
            .filter(node -> node.getManagerStatus().getRaftId().equals(leader))
            .anyMatch(node -> FeatureLevels.level(node) == Feature.FEATURE_BASE_VALUE);
  }

  private static Message withoutEmptySettings(Message request) {
    return switch (request) {
      case CreateServiceRequest create -> ContainerRules.withoutEmptySettings(create.getSpec());
      case UpdateServiceRequest update -> ContainerRules.withoutEmptySettings(update.getSpec());
      default -> request;
    };
  }
}
