package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Daemons, machines and tasks that die or freeze.
final class ProcessFaults {

  private ProcessFaults() {}

  static List<Fault> all() {
    return List.of(
        Fault.of(
                "kill",
                "The daemon is killed; its tasks go on",
                "SIGKILL to the daemon alone, as by the kernel when memory is short. Its tasks go on"
                    + " and the next daemon takes them over. If it led, another manager must lead"
                    + " within a second or two; no acknowledged write is lost.",
                ProcessFaults::kill,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "crash",
                "The daemon and all its tasks are killed",
                "SIGKILL to everything on the node, as if the machine had stopped; its disk keeps what"
                    + " was written. Its replicas must run elsewhere a few seconds later, and nothing"
                    + " may run twice when it returns.",
                ProcessFaults::crash,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "pause",
                "The daemon and all its tasks are frozen",
                "SIGSTOP to everything on the node, as a suspended virtual machine. A leader that wakes"
                    + " up must not answer from the past; a worker that was given up ends what runs"
                    + " elsewhere by now.",
                ProcessFaults::pause,
                FaultRequirement.PROCESS)
            .leaving(),
        new Fault(
            "proxy.kill",
            "The node's HTTP proxy is killed",
            "SIGKILL to the process that serves routes and ports with app=http. Its connections"
                + " break. New ones wait until the daemon has started another proxy, and none is"
                + " refused.",
            List.of(FaultRequirement.PROCESS),
            false,
            List.of(),
            ProcessFaults::killProxy),
        new Fault(
            "task.kill",
            "A task of the node is killed",
            "SIGKILL to the processes of one task. It must be replaced by its restart policy.",
            List.of(FaultRequirement.PROCESS),
            false,
            List.of(task("any task of the node")),
            ProcessFaults::killTask),
        new Fault(
            "task.hang",
            "The tasks of the node hang",
            "SIGSTOP to the processes of the tasks, while the daemon goes on. Only a health check"
                + " notices that.",
            List.of(FaultRequirement.PROCESS),
            true,
            List.of(task("all tasks of the node")),
            ProcessFaults::hangTasks));
  }

  private static Injection kill(FaultTarget target) throws IOException {
    target.arm(List.of(target.startCommand()));
    target.host().kill();
    return target::restart;
  }

  private static Injection crash(FaultTarget target) throws IOException {
    target.arm(List.of(target.startCommand()));
    target.host().crash();
    return target::restart;
  }

  private static Injection pause(FaultTarget target) throws IOException {
    var processes = target.host().processes();
    var deadman = target.arm(List.of(signal("CONT", processes)));
    target.host().pause();
    return deadman::fire;
  }

  private static Injection killProxy(FaultTarget target) throws IOException {
    var processes = target.host().proxyProcesses();
    if (processes.isEmpty()) {
      throw new NoTargetException("no HTTP proxy runs on " + target.host().name());
    }
    var deadman = target.arm(List.of());
    DevNode.signal("KILL", processes);
    return deadman::fire;
  }

  private static Injection killTask(FaultTarget target) throws IOException {
    var tasks = tasks(target);
    var deadman = target.arm(List.of());
    DevNode.signal("KILL", tasks.get(target.random().nextInt(tasks.size())));
    return deadman::fire;
  }

  private static Injection hangTasks(FaultTarget target) throws IOException {
    var processes = tasks(target).stream().flatMap(List::stream).toList();
    var deadman = target.arm(List.of(signal("CONT", processes)));
    DevNode.signal("STOP", processes);
    return deadman::fire;
  }

  /// The processes of the task that the option names, or else those of each task.
  private static List<List<Long>> tasks(FaultTarget target) throws IOException {
    var id = target.options().getOrDefault("task", "");
    var tasks =
        target.host().tasks().entrySet().stream()
            .filter(task -> task.getKey().startsWith(id))
            .map(Map.Entry::getValue)
            .toList();
    if (tasks.isEmpty()) {
      throw new NoTargetException(
          "no task %sruns on %s".formatted(id.isEmpty() ? "" : id + " ", target.host().name()));
    }
    return tasks;
  }

  private static Option task(String otherwise) {
    return new Option("task", "", "([a-z0-9]{12,64})?", "a task's id; without it, " + otherwise);
  }

  private static List<String> signal(String signal, List<Long> processes) {
    var words = new ArrayList<>(List.of("kill", "-s", signal));
    processes.forEach(pid -> words.add(Long.toString(pid)));
    return words;
  }
}
