package dev.skein.host.cgroup;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// A task's resource usage.
///
/// @param cpuTime processor time of all its processes since the start
/// @param memoryBytes memory that can't be reclaimed without swapping
/// @param processes the number of its current processes
/// @param readBytes read from disks by its current processes
/// @param writtenBytes written to disks by its current processes
/// @param links null unless it has a network namespace of its own
public record TaskUsage(
    Duration cpuTime,
    long memoryBytes,
    int processes,
    long readBytes,
    long writtenBytes,
    @Nullable Links links) {

  /// The usage of an ended task.
  public static final TaskUsage NONE = new TaskUsage(Duration.ZERO, 0, 0, 0, 0);

  /// The traffic of all of a task's links, without loopback.
  public record Links(long receivedBytes, long sentBytes) {}

  public TaskUsage(
      Duration cpuTime, long memoryBytes, int processes, long readBytes, long writtenBytes) {
    this(cpuTime, memoryBytes, processes, readBytes, writtenBytes, null);
  }

  public TaskUsage withLinks(long receivedBytes, long sentBytes) {
    return new TaskUsage(
        cpuTime,
        memoryBytes,
        processes,
        readBytes,
        writtenBytes,
        new Links(receivedBytes, sentBytes));
  }
}
