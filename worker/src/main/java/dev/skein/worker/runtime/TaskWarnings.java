package dev.skein.worker.runtime;

import dev.skein.host.cgroup.Containment;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// The [TaskRuntime#warnings] that processes and containers have in common.
public final class TaskWarnings {

  private static final Duration RECENT = Duration.ofHours(24);

  private TaskWarnings() {}

  /// The warnings of one task.
  public static List<String> of(String id, TaskLog log, Containment containment, boolean runs)
      throws IOException {
    var warnings = new ArrayList<String>();
    if (log.lostOutputWithin(RECENT)) {
      warnings.add(
          "the log could not be written within the last 24 hours, so output may be missing. Keep"
              + " space free on the daemon's disk.");
    }
    if (runs && containment.oomKilled(id)) {
      warnings.add(Exit.OUT_OF_MEMORY + ". Raise the memory limit, or free memory on the node.");
    }
    return warnings;
  }
}
