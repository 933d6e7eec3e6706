package dev.skein.host.cgroup;

import java.time.Duration;

/// A task's resource usage.
///
/// @param cpuTime processor time of all its processes since the start
/// @param memoryBytes memory that can't be reclaimed without swapping
/// @param processes the number of its current processes
/// @param readBytes read from disks by its current processes
/// @param writtenBytes written to disks by its current processes
public record TaskUsage(
    Duration cpuTime, long memoryBytes, int processes, long readBytes, long writtenBytes) {

  /// The usage of an ended task.
  public static final TaskUsage NONE = new TaskUsage(Duration.ZERO, 0, 0, 0, 0);
}
