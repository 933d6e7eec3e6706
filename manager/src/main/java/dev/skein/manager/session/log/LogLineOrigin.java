package dev.skein.manager.session.log;

import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// The source of a log line, recorded when the logs were requested: the task, or even the service,
/// may be gone when the line is printed.
///
/// @param taskName the service's name with the slot, or with the node's id for a task without a
///     slot
record LogLineOrigin(String serviceId, String taskName) {

  static LogLineOrigin of(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return new LogLineOrigin(
        task.getServiceId(),
        (service == null ? task.getServiceId() : service.getSpec().getName())
            + "."
            + (task.getSlot() == 0 ? task.getNodeId() : Integer.toUnsignedString(task.getSlot())));
  }

  /// Adds the ids and the name that only the leader knows.
  LogLine name(LogLine line, String nodeId) {
    return LogLine.newBuilder(line)
        .setNodeId(nodeId)
        .setServiceId(serviceId)
        .setTaskName(taskName)
        .build();
  }
}
