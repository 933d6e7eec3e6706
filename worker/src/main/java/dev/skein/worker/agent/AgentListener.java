package dev.skein.worker.agent;

import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.UpgradeOrder;
import io.grpc.Channel;
import io.grpc.Status;

/// Receives cluster changes for the agent's owner. Called on the agent's thread, so return soon.
public interface AgentListener {

  /// The managers of the cluster, the leader first.
  default void managersChanged(ManagerList managers) {}

  /// This node's own object: at the start of each session, and when its role, availability or
  /// labels change.
  default void nodeChanged(Node node) {}

  /// The leader asks for this node's findings or files, and takes them on this channel.
  default void reportWanted(ReportRequest request, Channel leader) {}

  /// A manager refused this node: its certificate is not valid, it is no longer a member, or it is
  /// a copy of another. The agent keeps trying.
  default void refused(Status status) {}

  /// The leader runs a release before the previous one. The agent ignores all leaders from now on.
  default void leaderIsTooOld() {}

  /// The leader asks for a step of an upgrade, and repeats that until it is done.
  default void upgradeOrdered(UpgradeOrder order) {}

  /// Ignores all calls.
  AgentListener NONE = new AgentListener() {};
}
