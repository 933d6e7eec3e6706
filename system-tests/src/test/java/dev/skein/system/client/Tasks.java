package dev.skein.system.client;

import com.google.gson.JsonElement;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.host.process.ProcFs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// A service's task, as the cluster reports it. Also finds the tasks that really run.
///
/// @param id the task's id
/// @param slot 0 for a global service
/// @param node the node's id; empty until the task is placed
/// @param state in Docker's spelling, in lower case
/// @param pid the task's process; 0 if it has none
public record Tasks(
    String id, int slot, String node, String state, String desired, String error, long pid) {

  private static final Duration CONVERGENCE = Duration.ofMinutes(2);

  /// All tasks of a service, from any manager.
  public static List<Tasks> of(TestNode manager, String service) throws IOException {
    var query = RequestTarget.of("/tasks").filters(Map.of("service", List.of(service)));
    try (var client = manager.client()) {
      return client.list(query.toString()).asList().stream().map(Tasks::parse).toList();
    }
  }

  private static Tasks parse(JsonElement task) {
    return new Tasks(
        Json.text(task, "ID"),
        (int) Json.number(task, "Slot", 0),
        Json.text(task, "NodeID"),
        Json.text(task, "Status.State"),
        Json.text(task, "DesiredState"),
        Json.text(task, "Status.Err"),
        Json.number(task, "Status.ContainerStatus.PID", 0));
  }

  /// The running tasks that should run.
  public static List<Tasks> running(TestNode manager, String service) throws IOException {
    return of(manager, service).stream()
        .filter(task -> task.state.equals("running") && task.desired.equals("running"))
        .toList();
  }

  /// Waits until `count` tasks run and no others of the service should.
  public static List<Tasks> awaitRunning(TestNode manager, String service, int count)
      throws Exception {
    return Await.value(
        count + " tasks of " + service + " run",
        CONVERGENCE,
        () -> {
          var all = of(manager, service);
          var wanted = all.stream().filter(task -> !task.desired.equals("shutdown")).toList();
          if (wanted.size() != count
              || !wanted.stream().allMatch(task -> task.state.equals("running"))) {
            throw new AssertionError(all.toString());
          }
          return java.util.Optional.of(wanted);
        });
  }

  /// The ids of a list of tasks.
  public static Set<String> ids(List<Tasks> tasks) {
    return tasks.stream().map(Tasks::id).collect(Collectors.toCollection(TreeSet::new));
  }

  /// Ids of the tasks with a live process on any node of this cluster. They are found by a variable
  /// in every task's environment, and by their working directory, which excludes other clusters on
  /// this machine.
  public static List<String> alive(TestCluster cluster, String service) throws IOException {
    var found = new ArrayList<String>();
    for (var process : ProcFs.processes()) {
      if (worksBelow(cluster.directory(), Path.of("/proc/" + process.pid()))
          && ProcFs.hasEnvironment(process.pid(), "SKEIN_SERVICE_NAME=" + service)) {
        ProcFs.variable(process.pid(), "SKEIN_TASK_ID").ifPresent(found::add);
      }
    }
    return found;
  }

  /// Also works for a directory that was deleted under the process.
  private static boolean worksBelow(Path directory, Path process) {
    try {
      return Files.readSymbolicLink(process.resolve("cwd")).startsWith(directory);
    } catch (IOException e) {
      // The process has ended.
      return false;
    }
  }
}
