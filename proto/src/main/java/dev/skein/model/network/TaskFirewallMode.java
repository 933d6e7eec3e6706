package dev.skein.model.network;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.TaskFirewallPolicy;

/// Whether the task firewall blocks cloud metadata and unprotected internal ports. Protected ports
/// are blocked in every mode.
public enum TaskFirewallMode {
  /// An admin has opted out.
  OFF,
  /// Off until an upgrade has recorded the services' exceptions.
  PENDING,
  /// Nobody has chosen. A node of release 0.9.0 takes this for [#OFF].
  ON_BY_DEFAULT,
  /// An admin has enabled it, and so has already added the exceptions.
  ON;

  /// Returns the cluster's mode.
  public static TaskFirewallMode of(Cluster cluster) {
    if (cluster.getSpec().hasTaskFirewall()) {
      return cluster.getSpec().getTaskFirewall().getEnabled() ? ON : OFF;
    }
    return FirewallExceptions.areRecorded(cluster) ? ON_BY_DEFAULT : PENDING;
  }

  /// Returns the mode that a leader has sent, or the default if the list is empty.
  public static TaskFirewallMode of(ManagerList list) {
    if (list.getTaskFirewall()) {
      return ON;
    }
    if (list.getTaskFirewallOff()) {
      return OFF;
    }
    var byDefault =
        list.hasTaskFirewallByDefault()
            ? list.getTaskFirewallByDefault()
            : list.getAddrsCount() == 0;
    return byDefault ? ON_BY_DEFAULT : PENDING;
  }

  /// Returns a list that has only this mode.
  public ManagerList toList() {
    return ManagerList.newBuilder()
        .setTaskFirewall(this == ON)
        .setTaskFirewallOff(this == OFF)
        .setTaskFirewallByDefault(this == ON_BY_DEFAULT)
        .build();
  }

  public boolean isOn() {
    return this == ON || this == ON_BY_DEFAULT;
  }

  /// Returns the policy that a node enforces. The default applies to a task only once its policy
  /// has the recorded exceptions, so the order in which a node receives or saves the two is
  /// irrelevant. This also holds while the mode is off, because other nodes may switch first.
  public TaskFirewallPolicy enforced(TaskFirewallPolicy policy) {
    return this == ON || policy.getExceptionsRecorded()
        ? policy
        : policy.toBuilder().setAllowMetadata(true).setAllowPorts(true).build();
  }

  /// Returns the cluster's spec as the API shows it, with the default written out.
  public static ClusterSpec shownSpec(Cluster cluster) {
    var spec = cluster.getSpec().toBuilder();
    if (of(cluster) == ON_BY_DEFAULT) {
      spec.getTaskFirewallBuilder().setEnabled(true);
    }
    return spec.build();
  }

  /// Returns the spec to store for an update. A client that omits the setting, or sends back the
  /// default that it was shown, has chosen nothing.
  public static ClusterSpec storedSpec(Cluster cluster, ClusterSpec update) {
    if (of(cluster) == ON_BY_DEFAULT && update.getTaskFirewall().getEnabled()) {
      return update.toBuilder().clearTaskFirewall().build();
    }
    return !update.hasTaskFirewall() && cluster.getSpec().hasTaskFirewall()
        ? update.toBuilder().setTaskFirewall(cluster.getSpec().getTaskFirewall()).build()
        : update;
  }
}
