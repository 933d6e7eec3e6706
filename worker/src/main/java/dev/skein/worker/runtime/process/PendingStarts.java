package dev.skein.worker.runtime.process;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.worker.runtime.TaskDirectory;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.stream.Collectors;

/// Waits for supervisors that a dead daemon started without hearing from them. Otherwise the next
/// daemon would take their tasks for never started.
final class PendingStarts {

  /// A supervisor reports within milliseconds; the limit allows for a host that swaps.
  private static final Duration LIMIT = Duration.ofSeconds(10);

  private PendingStarts() {}

  /// Waits until no supervisor is about to report in any of the directories, or for [#LIMIT]. Scans
  /// the host's processes once.
  static void await(Collection<TaskDirectory> directories) throws IOException {
    var silent =
        directories.stream()
            .filter(TaskDirectory::isSilent)
            .collect(Collectors.toMap(directory -> directory.path().toString(), it -> it));
    if (silent.isEmpty()) {
      return;
    }
    // A directory may have several processes: a shell starts the supervisor.
    var supervisors = new HashMap<ProcessId, TaskDirectory>();
    var oldest = ProcFs.uptimeTicks() - LIMIT.toSeconds() * ProcFs.TICKS_PER_SECOND;
    for (var process : ProcFs.processes()) {
      // An older supervisor has reported already, and the report is lost.
      if (process.alive() && process.startTicks() >= oldest) {
        for (var argument : ProcFs.arguments(process.pid())) {
          var directory = silent.get(argument);
          if (directory != null) {
            supervisors.put(process.id(), directory);
          }
        }
      }
    }
    Wait.upTo(LIMIT)
        .uninterruptibly()
        .until(() -> {
          supervisors
              .entrySet()
              .removeIf(each -> !each.getValue().isSilent() || !ProcFs.alive(each.getKey()));
          return supervisors.isEmpty();
        });
  }
}
