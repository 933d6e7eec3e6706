package dev.skein.model.network;

import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.proto.v1.UnconfirmedContainer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// The [FirewallExceptions] of a standalone container, which has them in a label. Pure.
public final class ContainerExceptions {
  /// Its value lists the exceptions, separated by commas. An image's label has no effect.
  public static final String LABEL = "skein.task-firewall-allow";

  /// How many unconfirmed containers a node reports at a time.
  public static final int REPORTED_MAX = 100;

  private ContainerExceptions() {}

  /// Returns the container's exceptions.
  public static List<String> of(ContainerInfo container) {
    var value = container.getConfig().getLabelsOrDefault(LABEL, "");
    return Stream.of(value.split(",")).map(String::strip).filter(one -> !one.isEmpty()).toList();
  }

  /// Returns how the task firewall and the host's firewall treat the container.
  public static TaskFirewallPolicy policy(ContainerInfo container) {
    var exceptions = of(container);
    var policy = TaskFirewallPolicy.newBuilder();
    if (!container.getPredatesFirewallDefaults()) {
      policy.setHostFirewall(
          HostFirewalls.policy(exceptions.stream().map(FirewallExceptions::checked).toList()));
    }
    return policy
        .setAllowMetadata(exceptions.contains(FirewallExceptions.METADATA))
        .setAllowPorts(exceptions.contains(FirewallExceptions.PORTS))
        .setOpenOnBridge(exceptions.contains(FirewallExceptions.BRIDGE))
        .setExceptionsRecorded(true)
        .build();
  }

  /// Validates the label of a new container.
  ///
  /// @throws IllegalArgumentException if one of its values names no exception
  public static void check(ContainerInfo container) {
    try {
      of(container).forEach(FirewallExceptions::checked);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("invalid label " + LABEL + ": " + e.getMessage(), e);
    }
  }

  /// Marks a new container. One that is created during an upgrade, without the label, keeps the
  /// access that it starts with.
  public static ContainerInfo created(ContainerInfo container, TaskFirewallMode mode) {
    return mode == TaskFirewallMode.PENDING && !container.getConfig().containsLabels(LABEL)
        ? upgrade(container.toBuilder().clearPredatesFirewallDefaults().build(), false)
        : container.toBuilder().setPredatesFirewallDefaults(false).build();
  }

  /// Describes the access that a container keeps from before the upgrade, unless it has none or an
  /// admin has confirmed it.
  public static Optional<UnconfirmedContainer> unconfirmed(ContainerInfo record) {
    var networks = record.getNetworkSettings();
    var isExempt = !of(record).isEmpty();
    var publishes = record.getHostConfig().getPortBindingsCount() > 0;
    if (!record.getPredatesFirewallDefaults()
        || record.getExceptionsConfirmed()
        || networks.containsNetworks(Networks.HOST)
        || networks.containsNetworks(Networks.NONE)
        || !(isExempt || publishes)) {
      return Optional.empty();
    }
    return Optional.of(
        UnconfirmedContainer.newBuilder()
            .setId(record.getId())
            .setName(record.getName().replaceFirst("^/", ""))
            .setExempt(isExempt)
            .setPublishes(publishes)
            .build());
  }

  /// Closes or confirms a container's [#unconfirmed] access. Returns any other record unchanged.
  public static ContainerInfo settle(ContainerInfo record, boolean close) {
    if (unconfirmed(record).isEmpty()) {
      return record;
    }
    var settled = record.toBuilder();
    if (close) {
      settled.setPredatesFirewallDefaults(false).getConfigBuilder().removeLabels(LABEL);
    } else {
      settled.setExceptionsConfirmed(true);
    }
    return settled.build();
  }

  /// Marks a record of release 0.9.0 or earlier, and labels it with the access that the container
  /// had. Returns any other record unchanged.
  ///
  /// @param wasBlocked whether the node ran with the task firewall on under that release
  public static ContainerInfo upgrade(ContainerInfo record, boolean wasBlocked) {
    if (record.hasPredatesFirewallDefaults()) {
      return record;
    }
    var upgraded = record.toBuilder().setPredatesFirewallDefaults(true);
    if (wasBlocked) {
      upgraded.getConfigBuilder().removeLabels(LABEL);
    } else {
      upgraded
          .getConfigBuilder()
          .putLabels(LABEL, FirewallExceptions.METADATA + "," + FirewallExceptions.PORTS);
    }
    return upgraded.build();
  }
}
