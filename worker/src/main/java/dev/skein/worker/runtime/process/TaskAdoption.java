package dev.skein.worker.runtime.process;

import dev.skein.host.cgroup.TaskScan;
import dev.skein.host.process.ProcFs;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.TaskSpecFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes over the tasks that an earlier runtime left in its directory. Scans the host's processes
/// once, however many tasks there are.
///
/// If an essential file of a task is damaged, its processes are ended and it is reported as lost,
/// with the reason. Its files stay until it is removed.
record TaskAdoption(RuntimeDependencies services) {

  private static final Logger LOG = LoggerFactory.getLogger(TaskAdoption.class);

  /// The tasks found. The leftovers have no processes, so they can be removed later.
  ///
  /// @param tasks started tasks, not watched yet
  /// @param leftovers tasks that were never started
  record Found(List<SupervisedTask> tasks, List<TaskDirectory> leftovers) {}

  Found run() throws IOException {
    var directories = services.directories();
    PendingStarts.await(directories);
    var traces = services.containment().traces();
    var adopted = new ArrayList<SupervisedTask>();
    var known = new HashSet<String>();
    var leftovers = new ArrayList<TaskDirectory>();
    for (var directory : directories) {
      var task = adopt(directory, traces);
      if (task != null) {
        adopted.add(task);
        known.add(task.id());
      } else {
        leftovers.add(directory);
      }
    }
    if (!leftovers.isEmpty()) {
      LOG.info("removing {} tasks that were never started", leftovers.size());
    }
    for (var id : traces.taskIds()) {
      if (!known.contains(id)) {
        LOG.info("ending what is left of {}, which is no task any more", id);
        end(id);
      }
    }
    return new Found(adopted, leftovers);
  }

  /// The task, or null when it was never started.
  private @Nullable SupervisedTask adopt(TaskDirectory directory, TaskScan traces)
      throws IOException {
    try {
      if (directory.isSilent() && neverStarted(directory, traces)) {
        return null;
      }
    } catch (IOException e) {
      LOG.debug("task {} is damaged", directory.id(), e);
    }
    directory.mend();
    TaskDirectory.Started started = null;
    String damage = null;
    try {
      started = directory.started().orElse(null);
      if (started == null) {
        if (neverStarted(directory, traces)) {
          return null;
        }
        damage = directory.status() + " does not say what was started";
      }
    } catch (IOException e) {
      damage = e.getMessage();
    }
    var spec = TaskSpec.of(directory.id(), List.of());
    var sameBoot = true;
    try {
      var file = TaskSpecFile.read(directory.spec());
      spec = file.spec();
      sameBoot = file.bootId().equals(services.bootId());
    } catch (IOException e) {
      damage = e.getMessage();
    }
    if (damage != null) {
      LOG.warn("task {} can't be taken over and is ended: {}", directory.id(), damage);
    }
    var main = started == null ? null : started.main();
    // A process that is just starting may not have its mark yet.
    var mayRun = traces.mayRun(directory.id(), main) || (main != null && ProcFs.alive(main));
    return new SupervisedTask(
        spec,
        sameBoot ? started : null,
        mayRun ? services.follow(spec) : services.logs().ended(directory.log(), directory.times()),
        services,
        mayRun,
        damage);
  }

  /// Whether a task without a reported start has neither processes nor an exit code. Its cgroup
  /// does not count, because it is made before the start.
  private boolean neverStarted(TaskDirectory directory, TaskScan traces) throws IOException {
    var id = directory.id();
    var runs = traces.mayRun(id, null) && !services.containment().processes(id, null).isEmpty();
    return !runs && !directory.hasEnded();
  }

  /// Ends the processes of an unknown task. Processes that can't be ended are left to the next
  /// runtime.
  private void end(String id) {
    try {
      if (services.containment().killAll(id, null, TaskRuntime.KILL_TIMEOUT)) {
        services.containment().remove(id);
      } else {
        LOG.warn("processes of {} can't be killed", id);
      }
    } catch (IOException e) {
      LOG.warn("something is left of {}: {}", id, e.toString());
    }
  }
}
