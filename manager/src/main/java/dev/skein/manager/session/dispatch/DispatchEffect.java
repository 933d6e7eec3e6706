package dev.skein.manager.session.dispatch;

import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeStats;
import io.grpc.Status;
import java.util.List;

/// An action that the dispatcher's core requests.
public sealed interface DispatchEffect {

  /// Sends a message on a session.
  record Send(long session, DispatcherMessage message) implements DispatchEffect {}

  /// Ends a session and tells the agent why.
  record End(long session, Status.Code code, String reason) implements DispatchEffect {}

  /// A node reported its resource usage.
  record Measured(String nodeId, NodeStats stats) implements DispatchEffect {}

  /// Clients wait at a node's mesh for these services, which have no replica.
  record Wanted(List<String> serviceIds) implements DispatchEffect {}

  /// Asks whether a node's host still answers; [DispatcherCore#hostAnswered] takes a success.
  record ProbeHost(String nodeId, String addr) implements DispatchEffect {}

  /// Warns operators about a node. Frequent warnings are counted, not all logged.
  record Warn(String nodeId, String message) implements DispatchEffect {}

  /// Proposes a change set; [DispatcherCore#proposed] takes the outcome.
  record Propose(long proposal, ChangeSet set) implements DispatchEffect {}
}
