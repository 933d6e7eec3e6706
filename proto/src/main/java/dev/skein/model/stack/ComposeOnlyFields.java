package dev.skein.model.stack;

import dev.skein.model.network.Networks;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;

/// The parts of a spec that Docker's API has, but that `docker stack deploy` drops from a file. A
/// label lists them: `docker service update` sends it back and may change these parts, while
/// `docker stack deploy` sends no such label and leaves them as they are.
public final class ComposeOnlyFields {
  /// Its value has the words below, and the targets of `tmpfs`, with colons between them.
  public static final String LABEL = "skein.stack.compose-only";

  public static final String SECURITY = "security_opt";
  public static final String NETWORK = "network_mode";
  public static final String HEALTH = "health";

  private ComposeOnlyFields() {}

  /// The spec that a client of Docker's has `given`, with the parts that it has dropped.
  public static ServiceSpec kept(ServiceSpec before, ServiceSpec given, List<String> warnings) {
    var listed = before.getLabelsOrDefault(LABEL, "");
    if (listed.isEmpty() || given.containsLabels(LABEL)) {
      return given;
    }
    var parts = List.of(listed.split(":", -1));
    warnings.add(
        "service %s keeps what Docker's client does not send (%s): change that with `skein stack deploy`"
            .formatted(before.getName(), String.join(", ", parts)));
    var kept = given.toBuilder().putLabels(LABEL, listed);
    var old = before.getTaskTemplate().getContainerSpec();
    var task = kept.getTaskTemplateBuilder();
    var container = task.getContainerSpecBuilder();
    if (parts.contains(SECURITY)) {
      container.setPrivileges(old.getPrivileges());
    }
    if (parts.contains(HEALTH) && container.getHealthcheck().getTestCount() == 0) {
      container.getHealthcheckBuilder().addAllTest(old.getHealthcheck().getTestList());
    }
    // Docker's client takes a service without `networks` to be in the stack's default network.
    if (parts.contains(NETWORK)
        && task.getNetworksCount() == 1
        && task.getNetworks(0).getTarget().endsWith("_default")) {
      task.clearNetworks().addAllNetworks(before.getTaskTemplate().getNetworksList());
      // With these modes the file's ports have no effect.
      if (Networks.joins(task.build(), Networks.HOST)
          || Networks.joins(task.build(), Networks.NONE)) {
        kept.getEndpointSpecBuilder().clearPorts();
      }
    }
    for (var mount : old.getMountsList()) {
      var target = mount.getTarget();
      if (mount.getType() == MountType.MOUNT_TYPE_TMPFS
          && parts.contains(target)
          && container.getMountsList().stream()
              .noneMatch(each -> each.getTarget().equals(target))) {
        container.addMounts(mount);
      }
    }
    return kept.build();
  }
}
