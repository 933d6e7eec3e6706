package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.proto.v1.DiskUse;
import dev.skein.proto.v1.DiskUseKind;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.RouteTraffic;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.TaskStats;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;

/// Validates and limits the resource usage that a node reports. Not thread-safe.
///
/// @param intake collects the remarks
record UsageSanitizer(ReportSanitizer intake) {
  private static final int ROUTES_MAX = 256;
  private static final int FAILURES_MAX = 4;
  private static final int EJECTED_MAX = 4;
  private static final int CAUSE_CHARS = 64;
  private static final int BLOCKED_MAX = 256;
  private static final int BLOCKED_BYTES_MAX = 256;

  /// The bytes and the inodes of three file systems.
  private static final int DISKS_MAX = 6;

  /// @param isTask whether a task belongs to the node
  /// @param isService whether a service exists
  NodeStats stats(NodeStats told, Predicate<String> isTask, Predicate<String> isService) {
    var taken = NodeStats.newBuilder();
    if (told.hasNode()) {
      taken.setNode(usage(told.getNode()));
    }
    taken.setLogForwardingError(
        intake.line("forwarding error", told.getLogForwardingError(), ReportSanitizer.TEXT_CHARS));
    if (told.hasOutlook()) {
      taken.setOutlook(outlook(told.getOutlook(), isTask));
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
    var routes = told.getRoutesList().stream().filter(each -> isService.test(each.getServiceId()));
    routes.limit(ROUTES_MAX).map(this::traffic).forEach(taken::addRoutes);
    return taken.build();
  }

  private RouteTraffic traffic(RouteTraffic told) {
    var answers = intake.amount("answers", told.getAnswers());
    var taken =
        RouteTraffic.newBuilder()
            .setServiceId(told.getServiceId())
            .setHost(intake.line("host", told.getHost(), ReportSanitizer.HOSTNAME_CHARS))
            .setPath(intake.line("path", told.getPath(), ReportSanitizer.TEXT_CHARS))
            .setAnswers(answers)
            .setErrors(Math.min(answers, intake.amount("errors", told.getErrors())));
    for (var failure : told.getFailuresList().stream().limit(FAILURES_MAX).toList()) {
      var age = Math.clamp(failure.getAge().getSeconds(), 0, Duration.ofDays(1).toSeconds());
      taken
          .addFailuresBuilder()
          .setCause(intake.line("cause", failure.getCause(), CAUSE_CHARS))
          .setDetail(intake.line("detail", failure.getDetail(), ReportSanitizer.WORD_CHARS))
          .setStatus(failure.getStatus())
          .setTaskId(intake.line("task", failure.getTaskId(), CAUSE_CHARS))
          .setCount(intake.amount("requests", failure.getCount()))
          .setAge(Times.proto(Duration.ofSeconds(age)));
    }
    told.getEjectedTaskIdsList().stream()
        .limit(EJECTED_MAX)
        .forEach(id -> taken.addEjectedTaskIds(intake.line("task", id, CAUSE_CHARS)));
    return taken.build();
  }

  private NodeOutlook outlook(NodeOutlook told, Predicate<String> isTask) {
    var taken = NodeOutlook.newBuilder().setUsedContainerd(told.getUsedContainerd());
    if (told.hasClockAheadMillis()) {
      var most = ReportSanitizer.AMOUNT;
      taken.setClockAheadMillis(Math.clamp(told.getClockAheadMillis(), -most, most));
    }
    for (var disk : told.getDisksList().stream().limit(DISKS_MAX).toList()) {
      taken
          .addDisksBuilder()
          .setPath(intake.line("path", disk.getPath(), ReportSanitizer.WORD_CHARS))
          .setMountPoint(intake.line("path", disk.getMountPoint(), ReportSanitizer.WORD_CHARS))
          .addAllUses(uses(disk.getUsesList()))
          .setInodes(disk.getInodes())
          .setFull(disk.getFull())
          .setUsedPercent(Math.clamp(disk.getUsedPercent(), 0, 100))
          .setHoursLeft(Math.max(0, disk.getHoursLeft()));
    }
    told.getMemoryKilledTaskIdsList().stream()
        .limit(ReportSanitizer.ITEMS)
        .filter(isTask)
        .distinct()
        .forEach(taken::addMemoryKilledTaskIds);
    told.getBlockedConnectionsList().stream()
        .limit(BLOCKED_MAX)
        .filter(blocked -> isTask.test(blocked.getTaskId()))
        .filter(blocked -> blocked.getSerializedSize() <= BLOCKED_BYTES_MAX)
        .filter(blocked -> blocked.getProtocol() != Protocol.UNRECOGNIZED)
        .forEach(taken::addBlockedConnections);
    return taken.build();
  }

  /// Leaves out the kinds that only a newer release knows.
  private List<DiskUse> uses(List<DiskUse> told) {
    return told.stream()
        .filter(use -> use.getKind() != DiskUseKind.UNRECOGNIZED)
        .limit(DiskUseKind.values().length)
        .map(use ->
            DiskUse.newBuilder()
                .setKind(use.getKind())
                .setAmount(intake.amount("disk usage", use.getAmount()))
                .build())
        .toList();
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
        .setRefusedPerSecond(rate("refusals", told.getRefusedPerSecond()))
        .setRequestsPerSecond(rate("requests", told.getRequestsPerSecond()))
        .setReceivedBytesPerSecond(
            intake.amount("bytes received", told.getReceivedBytesPerSecond()))
        .setSentBytesPerSecond(intake.amount("bytes sent", told.getSentBytesPerSecond()))
        .build();
  }
}
