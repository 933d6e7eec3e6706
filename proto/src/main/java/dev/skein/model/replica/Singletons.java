package dev.skein.model.replica;

import dev.skein.model.network.Networks;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.Workload;
import org.jspecify.annotations.Nullable;

/// What managers and nodes agree on for the workload `singleton`. Pure.
public final class Singletons {
  /// A node reports this capability only if it can fence a task.
  public static final String CAPABILITY = "fencing";

  /// What a node needs for that.
  public static final String NEEDS = "its daemon must run as root, with cgroups and nftables";

  private Singletons() {}

  public static boolean isDeclared(ServiceSpec spec) {
    return spec.getWorkload() == Workload.WORKLOAD_SINGLETON;
  }

  /// Returns why no node can fence such a task, as in `it uses the network host`; null if one can.
  public static @Nullable String whyNotFence(TaskSpec task) {
    if (RuntimeKind.of(task) != RuntimeKind.CONTAINER) {
      return "it runs %s, and only containers get a singleton's lease"
          .formatted(RuntimeKind.of(task).plural());
    } else if (Networks.joins(task, Networks.HOST)) {
      return "it uses the network host, where its traffic can't be blocked: use another network";
    } else if (!task.getContainerSpec().getNamespaceOwners().getNetwork().isEmpty()) {
      return "it joins the network namespace of another service, whose traffic its fence would"
          + " block too: give it its own network";
    }
    return null;
  }

  public static boolean canFence(Node node) {
    return node.getDescription().getCapabilitiesList().stream()
        .anyMatch(each -> each.getName().equals(CAPABILITY) && each.getAvailable());
  }
}
