package dev.skein.overlay;

import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/// Attaches tasks to the networks of their node. Thread-safe; only [#attach] and the steps of a
/// migration block.
public interface TaskNetwork {

  /// Assigns the task's addresses and ports before it starts. A target that is published on several
  /// ports is one port of the task.
  ///
  /// @throws NetworkRejection when a required port is taken or the node can't make the network; the
  ///   task then holds nothing
  TaskAddressAndPorts attach(AttachRequest request) throws NetworkRejection;

  /// Releases what an ended task holds; does nothing for an unknown task.
  void detach(String taskId);

  /// Keeps what a running task got from an earlier daemon.
  void adopt(String taskId, List<PortConfig> ports);

  /// Sets how the task firewall treats a task. Call it before [#attach], and at each change. The
  /// policy outlasts [#detach], until [#forgetFirewallPolicy].
  default void setFirewallPolicy(String taskId, TaskFirewallPolicy policy) {}

  /// Drops the policy of a task that has ended.
  default void forgetFirewallPolicy(String taskId) {}

  /// Takes the cluster's setting. Until then, the firewall is on by default.
  default void setFirewallMode(TaskFirewallMode mode) {}

  /// Takes the peers that an earlier daemon knew, for containers that start before any [#update].
  default void restorePeers(List<NetworkPeer> saved) {}

  /// The attachment of a task that has a namespace of its own.
  default Optional<TaskAddressAndPorts> ownNetwork(String taskId) {
    return Optional.empty();
  }

  /// On the source of a migration, while the guest is paused: the connections that the target must
  /// know. At most 8 MiB.
  default byte[] exportFlows(String taskId) throws IOException {
    return new byte[0];
  }

  /// On the target, after [#attach] with [AttachRequest#arriving] and before [#activate]: takes the
  /// source's [#exportFlows]. It can be repeated.
  default void importFlows(String taskId, byte[] flows) throws IOException {}

  /// On the target, once the switch is committed: connects the task to its overlay networks. It can
  /// be repeated, also after [#adopt].
  default void activate(String taskId) throws IOException {}

  /// On the source, once the switch is committed, in place of [#detach]: releases the task, but
  /// relays its connections through this node for as long as they last. It can be repeated.
  ///
  /// @param target the data path address of the task's new node
  default void handOver(String taskId, String migrationId, String target) throws IOException {
    detach(taskId);
  }

  /// What the managers last told this node.
  default NetworkTable table() {
    return NetworkTable.EMPTY;
  }

  /// Takes the next part of the managers' updates.
  ///
  /// @param applied runs, on any thread, once the tasks follow the update that this part ends; not
  ///   if a later update overtakes it
  default void update(NetworkUpdate part, Runnable applied) {}
}
