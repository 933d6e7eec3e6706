package dev.skein.worker;

import dev.skein.host.process.ProcessId;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.FileJournal;
import dev.skein.worker.engine.DockerEngineServices;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskExit;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// The tasks of a node on which no worker runs, such as a locked manager.
public final class TasksWithoutAgent {

  private TasksWithoutAgent() {}

  /// Stops every task and one-off container by its signal and grace period, and waits for the ends.
  /// The next worker reports these tasks as shut down, whatever their exit codes.
  ///
  /// @param directory the worker's
  /// @return false if some are left
  public static boolean stop(Path directory, String daemonId, InstantSource clock)
      throws IOException {
    endProxies(directory);
    var stops = new HashMap<String, CompletableFuture<TaskExit>>();
    try (var runtimes = Runtimes.open(directory, daemonId, List.of(), clock)) {
      for (var runtime : runtimes.all()) {
        var adopted = runtime.adopt().values();
        // Only this list has the one-off containers.
        for (RunningTask task :
            runtime.equals(runtimes.containers())
                ? runtimes.containers().access().all()
                : adopted) {
          if (!task.exit().isDone()) {
            stops.put(task.id(), runtime.stop(task.id(), null, task.spec().stopGrace()));
          }
        }
      }
      DockerEngineServices.noteShutdown(
          directory.resolve(StandaloneWorker.ONE_OFFS), stops.keySet());
      if (StandaloneWorker.hasMembership(directory)) {
        noteShutdown(directory, stops.keySet());
      }
      return CompletableFuture.allOf(stops.values().toArray(CompletableFuture<?>[]::new))
          .handle((_, failure) -> failure == null)
          .join();
    }
  }

  /// The numbers of the HTTP proxy's processes, which outlive the daemon like tasks.
  public static List<Long> proxies(Path directory) throws IOException {
    return NodeMesh.proxyDirectory(directory).withStarting().stream().map(ProcessId::pid).toList();
  }

  /// Ends those processes, and waits for that.
  public static void endProxies(Path directory) throws IOException {
    NodeMesh.proxyDirectory(directory).endAll();
  }

  private static void noteShutdown(Path directory, Set<String> stopped) throws IOException {
    try (var journal = FileJournal.open(directory.resolve(WorkerNode.JOURNAL))) {
      for (var task : journal.read().tasks()) {
        if (stopped.contains(task.id()) && !task.isUnwanted()) {
          journal.saveTask(task.withDesired(TaskState.TASK_STATE_SHUTDOWN));
        }
      }
    }
  }
}
