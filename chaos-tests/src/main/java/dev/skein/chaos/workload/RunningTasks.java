package dev.skein.chaos.workload;

import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;

/// Finds the tasks that really run on this machine, on any of its nodes, by a variable in their
/// processes' environment. Independent of managers and agents.
public final class RunningTasks {

  private RunningTasks() {}

  /// The ids of the running tasks.
  public static Set<String> ids() throws IOException {
    Set<String> ids = new HashSet<>();
    for (var process : ProcFs.processes()) {
      ProcFs.variable(process.pid(), "SKEIN_TASK_ID").ifPresent(ids::add);
    }
    return ids;
  }
}
