package dev.skein.worker.agent;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.UpgradeOrder;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An action that the agent's core requests.
public sealed interface AgentEffect {

  /// Send on the open session.
  record Send(AgentMessage message) implements AgentEffect {}

  /// The manager accepted the session: send a heartbeat at least once per period.
  record SessionReady(String sessionId, Duration heartbeatPeriod) implements AgentEffect {}

  /// End the session and open another; `reason` is for the log.
  record EndSession(String reason) implements AgentEffect {}

  /// Run a task's operation off the core's thread; an event returns the result.
  record Run(WorkerTask task, TaskEffect effect) implements AgentEffect {}

  /// Apply this table to the routing mesh.
  record ApplyMesh(List<MeshService> services) implements AgentEffect {}

  /// Save this table in the journal.
  record SaveMesh(List<MeshService> services) implements AgentEffect {}

  /// No leader has answered since the daemon's start: go by the saved networks and the saved key of
  /// the tunnel.
  ///
  /// @param waiting why tasks are not started again, by id
  record GoOnAlone(Map<String, String> waiting) implements AgentEffect {}

  /// Send on the open session once the proxy serves the routing updates and tables so far.
  record ConfirmRouting(AgentMessage answer) implements AgentEffect {}

  /// Save the task in the journal.
  record SaveTask(WorkerTask task) implements AgentEffect {}

  /// Delete the task from the journal.
  record ForgetTask(String taskId) implements AgentEffect {}

  /// Show a task's new state to other threads; null when the task is forgotten.
  record TaskMoved(String taskId, @Nullable WorkerTask task) implements AgentEffect {}

  /// The managers to connect to, the leader first.
  record ManagersChanged(ManagerList managers) implements AgentEffect {}

  /// This node's own object changed: role, availability, labels.
  record NodeChanged(Node node) implements AgentEffect {}

  /// Pass the leader's order on to the agent's owner.
  record UpgradeOrdered(UpgradeOrder order) implements AgentEffect {}

  /// Publish the log lines of these tasks.
  record Subscribe(LogSubscription subscription) implements AgentEffect {}

  /// End a log subscription.
  record Unsubscribe(String subscriptionId) implements AgentEffect {}

  /// Calls the leader, which has a command to run in a task.
  record ServeExec(String invitation) implements AgentEffect {}
}
