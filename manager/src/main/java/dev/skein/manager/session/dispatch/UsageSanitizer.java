package dev.skein.manager.session.dispatch;

import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.TaskStats;
import java.util.HashSet;
import java.util.function.Predicate;

/// Validates and limits the resource usage that a node reports. Not thread-safe.
///
/// @param intake collects the remarks
record UsageSanitizer(ReportSanitizer intake) {
  /// @param isTask whether a task belongs to the node
  /// @param isService whether a service exists
  NodeStats stats(NodeStats told, Predicate<String> isTask, Predicate<String> isService) {
    var taken = NodeStats.newBuilder();
    if (told.hasNode()) {
      taken.setNode(usage(told.getNode()));
    }
    var tasks = new HashSet<String>();
    for (var task : told.getTasksList()) {
      // A task may just have been removed; that is not worth a remark.
      if (isTask.test(task.getTaskId()) && tasks.add(task.getTaskId())) {
        taken.addTasks(usage(task));
      }
    }
    var services = new HashSet<String>();
    for (var service : told.getServicesList()) {
      if (isService.test(service.getServiceId()) && services.add(service.getServiceId())) {
        taken.addServices(traffic(service));
      }
    }
    return taken.build();
  }

  private NodeUsage usage(NodeUsage told) {
    var taken = NodeUsage.newBuilder();
    if (told.hasRequestsPerSecond()) {
      taken
          .setRequestsPerSecond(rate("requests", told.getRequestsPerSecond()))
          .setErrorsPerSecond(rate("errors", told.getErrorsPerSecond()));
    }
    return taken
        .setNanoCpus(intake.amount("CPU time", told.getNanoCpus()))
        .setMemoryBytes(intake.amount("memory", told.getMemoryBytes()))
        .setReadBytesPerSecond(intake.amount("bytes read", told.getReadBytesPerSecond()))
        .setWrittenBytesPerSecond(intake.amount("bytes written", told.getWrittenBytesPerSecond()))
        .setReceivedBytesPerSecond(
            intake.amount("bytes received", told.getReceivedBytesPerSecond()))
        .setSentBytesPerSecond(intake.amount("bytes sent", told.getSentBytesPerSecond()))
        .build();
  }

  private TaskStats usage(TaskStats told) {
    var taken = TaskStats.newBuilder();
    if (told.hasReceivedBytesPerSecond()) {
      taken
          .setReceivedBytesPerSecond(
              intake.amount("bytes received", told.getReceivedBytesPerSecond()))
          .setSentBytesPerSecond(intake.amount("bytes sent", told.getSentBytesPerSecond()));
    }
    return taken
        .setTaskId(told.getTaskId())
        .setNanoCpus(intake.amount("CPU time", told.getNanoCpus()))
        .setMemoryBytes(intake.amount("memory", told.getMemoryBytes()))
        .setReadBytesPerSecond(intake.amount("bytes read", told.getReadBytesPerSecond()))
        .setWrittenBytesPerSecond(intake.amount("bytes written", told.getWrittenBytesPerSecond()))
        .setProcesses(told.getProcesses())
        .build();
  }

  private double rate(String what, double told) {
    if (!(told >= 0 && told <= ReportSanitizer.AMOUNT)) {
      intake.remark("%s %s per second", told, what);
      return 0;
    }
    return told;
  }

  private ServiceTraffic traffic(ServiceTraffic told) {
    return ServiceTraffic.newBuilder()
        .setServiceId(told.getServiceId())
        .setOpen(intake.amount("connections", told.getOpen()))
        .setWaiting(intake.amount("waiting connections", told.getWaiting()))
        .setConnectionsPerSecond(rate("connections", told.getConnectionsPerSecond()))
        .setHttpConnectionsPerSecond(rate("connections", told.getHttpConnectionsPerSecond()))
        .setErrorsPerSecond(rate("errors", told.getErrorsPerSecond()))
        .setRequestsPerSecond(rate("requests", told.getRequestsPerSecond()))
        .setReceivedBytesPerSecond(
            intake.amount("bytes received", told.getReceivedBytesPerSecond()))
        .setSentBytesPerSecond(intake.amount("bytes sent", told.getSentBytesPerSecond()))
        .build();
  }
}
