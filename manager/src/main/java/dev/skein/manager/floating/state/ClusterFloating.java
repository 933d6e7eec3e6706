package dev.skein.manager.floating.state;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.FloatingHolder;
import dev.skein.proto.v1.FloatingSettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeFloating;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The floating address, its holder and its job. Pure.
public final class ClusterFloating {
  /// How long the address stays with a stopped daemon at most. Its HTTP proxy and the kernel's mesh
  /// go on, but the ports of its own proxy are closed.
  public static final Duration RESTART_TIME = Duration.ofSeconds(30);

  private ClusterFloating() {}

  /// Returns the settings in effect. A copy has none, because the IP is its original's.
  public static FloatingSettings settings(ClusterState state) {
    return ClusterCopy.is(state.cluster())
        ? FloatingSettings.getDefaultInstance()
        : state.clusterOrEmpty().getSpec().getFloating();
  }

  public static FloatingHolder holder(ClusterState state) {
    return state.clusterOrEmpty().getFloatingHolder();
  }

  /// Returns what a node says about the present address; an empty report if it says nothing yet.
  public static NodeFloating report(ClusterState state, Node node) {
    var report = node.getDescription().getFloating();
    return report.getAddress().equals(settings(state).getAddress())
        ? report
        : NodeFloating.getDefaultInstance();
  }

  /// Whether the chosen node says that it has the address.
  public static boolean isHeld(ClusterState state) {
    var node = state.node(holder(state).getNodeId());
    return node != null && report(state, node).getHeld();
  }

  /// Returns the job that the settings name, or null if there is none that may run.
  public static @Nullable Service job(ClusterState state) {
    var name = settings(state).getJob();
    return name.isEmpty() || jobFault(state, name) != null ? null : state.serviceByName(name);
  }

  /// Returns why a service can't be the job, as a clause, or null if it can.
  public static @Nullable String jobFault(ClusterState state, String name) {
    var job = state.serviceByName(name);
    if (job == null || job.getPendingDelete()) {
      return "it does not exist";
    }
    if (!Stacks.owner(Kinds.SERVICE, job).isEmpty()) {
      // The job decides where all visitors go, and only admins can change services outside stacks.
      return "it belongs to a stack, whose deployers could change it";
    }
    if (Mode.of(job.getSpec()) != Mode.GLOBAL_JOB || job.getSpec().hasSchedule()) {
      return "it must have the mode global-job, and no schedule";
    }
    return job.getStopped() ? "it is stopped" : null;
  }
}
