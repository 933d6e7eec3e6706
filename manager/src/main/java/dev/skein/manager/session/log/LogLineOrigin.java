package dev.skein.manager.session.log;

import dev.skein.model.log.LogSearches;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// The source of a log line, recorded when the logs were requested: the task, or even the service,
/// may be gone when the line is printed.
///
/// @param taskName the service's name with the slot, or with the node's id for a task without a
///   slot
record LogLineOrigin(String serviceId, String taskName) {

  static LogLineOrigin of(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    var name = service == null ? "" : service.getSpec().getName();
    return of(task.getServiceId(), name, task.getSlot(), task.getNodeId());
  }

  /// @param service the service's name, or "" if it is unknown
  static LogLineOrigin of(String serviceId, String service, int slot, String nodeId) {
    return new LogLineOrigin(
        serviceId, LogSearches.taskName(service.isEmpty() ? serviceId : service, slot, nodeId));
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
