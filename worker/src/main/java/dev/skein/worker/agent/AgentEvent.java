package dev.skein.worker.agent;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeStats;
import dev.skein.worker.agent.task.TaskEvent;

/// An event that the agent's core handles.
public sealed interface AgentEvent {

  /// A message of the open session.
  record FromManager(DispatcherMessage message) implements AgentEvent {}

  /// The session ended, for any reason.
  record Disconnected() implements AgentEvent {}

  /// The managers refuse this node as a member: it can no longer report.
  record Refused() implements AgentEvent {}

  /// An event of one task; ignored when the task is no longer known.
  record OfTask(String taskId, TaskEvent event) implements AgentEvent {}

  /// This node's mesh has no connection left to a draining endpoint.
  record EndpointDrained(String taskId) implements AgentEvent {}

  /// A client waits at this node's mesh for a service without a replica.
  record MeshWaits(String serviceId) implements AgentEvent {}

  /// The current usage of the node, its tasks and its mesh.
  record Measured(NodeStats stats) implements AgentEvent {}

  /// This node's description has changed.
  record Described(NodeDescription description) implements AgentEvent {}

  /// The node leaves the cluster: stop every task.
  record StopAll() implements AgentEvent {}

  /// The machine shuts down: have the managers withdraw every task, and stop those that they don't.
  record ShutDown() implements AgentEvent {}

  /// The daemon is about to stop while its tasks go on: ask the managers to wait for the next one.
  record Restart() implements AgentEvent {}

  /// The node has lost its address: stop the tasks that others reach through it.
  record AddressLost() implements AgentEvent {}

  /// Time has passed.
  record Tick() implements AgentEvent {}
}
