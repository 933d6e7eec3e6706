package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/// Daemons, machines and tasks that die or freeze.
final class ProcessFaults {

  private static final String MACHINE =
      " On an isolated local cluster, this includes the node's containerd, and its network falls"
          + " silent. Elsewhere it hits only the daemon, its proxy and the tasks: the node's kernel"
          + " goes on accepting, refusing and forwarding connections.";

  private ProcessFaults() {}

  static List<Fault> all() {
    return List.of(
        Fault.of(
                "kill",
                "The daemon is killed; its tasks keep running",
                "Sends SIGKILL to the daemon only, as the OOM killer would. Tasks keep"
                    + " running, and the restarted daemon adopts them. If the node was the leader,"
                    + " another manager must take over within a second or two. No acknowledged"
                    + " write is lost.",
                ProcessFaults::kill,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "crash",
                "The daemon and all its tasks are killed",
                "Sends SIGKILL to all processes on the node, without losing written data."
                    + " Its replicas must start on other nodes within seconds, and no duplicates"
                    + " may run when the node returns."
                    + MACHINE,
                ProcessFaults::crash,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "pause",
                "The daemon and all its tasks are frozen",
                "Sends SIGSTOP to all processes on the node, as if a VM were suspended. A"
                    + " resumed leader must not serve stale data. A resumed worker stops any tasks"
                    + " that were replaced on other nodes."
                    + MACHINE,
                ProcessFaults::pause,
                FaultRequirement.PROCESS)
            .leaving(),
        new Fault(
            "proxy.kill",
            "The node's HTTP proxy is killed",
            "Sends SIGKILL to the proxy that serves routes and ports with app=http. Open"
                + " connections break. New connections wait until the daemon restarts the"
                + " proxy; none is rejected.",
            List.of(FaultRequirement.PROCESS),
            false,
            List.of(),
            ProcessFaults::killProxy),
        new Fault(
            "task.kill",
            "A task of the node is killed",
            "Sends SIGKILL to all processes of one task (a host process, container or"
                + " VM). The task must be replaced according to its restart policy.",
            List.of(FaultRequirement.PROCESS),
            false,
            List.of(task("any task of the node")),
            ProcessFaults::killTask),
        new Fault(
            "task.hang",
            "The tasks of the node hang",
            "Sends SIGSTOP to the task processes while the daemon keeps running. Only a"
                + " health check can detect this failure.",
            List.of(FaultRequirement.PROCESS),
            true,
            List.of(task("all tasks of the node")),
            ProcessFaults::hangTasks),
        Fault.of(
            "containerd.hang",
            "The node's containerd hangs",
            "Sends SIGSTOP to containerd. Running containers continue, but the node"
                + " cannot start or remove containers or run commands in them. This also"
                + " affects command-based health checks.",
            ProcessFaults::hangContainerd,
            FaultRequirement.CONTAINERD));
  }

  private static Injection kill(FaultTarget target) throws IOException {
    target.arm(List.of(target.startCommand()));
    target.host().kill();
    return target::restart;
  }

  private static Injection crash(FaultTarget target) throws IOException {
    if (Machine.isAt(target)) {
      var machine = new Machine(target.node());
      target.arm(machine.bootCommands());
      machine.crash(target);
    } else {
      target.arm(List.of(target.startCommand()));
      target.host().crash();
    }
    return target::restart;
  }

  private static Injection pause(FaultTarget target) throws IOException {
    return Machine.isAt(target)
        ? Machine.pause(target)
        : Freeze.of(target, target.host()::processes, List.of());
  }

  private static Injection hangContainerd(FaultTarget target) throws IOException {
    var machine = target.node().machine();
    if (machine.containerd().isEmpty()) {
      throw new NoTargetException(target.node() + " runs no containerd of its own");
    }
    return Freeze.of(target, machine::containerd, List.of());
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
    var processes = tasks.get(target.random().nextInt(tasks.size())).getValue();
    var deadman = target.arm(List.of());
    DevNode.signal("KILL", processes);
    return deadman::fire;
  }

  private static Injection hangTasks(FaultTarget target) throws IOException {
    var ids = tasks(target).stream().map(Map.Entry::getKey).toList();
    Freeze.Finder processes =
        () -> {
          var now = target.host().tasks();
          return ids.stream().flatMap(id -> now.getOrDefault(id, List.of()).stream()).toList();
        };
    return Freeze.of(target, processes, List.of());
  }

  /// The task that the option names, or else all tasks, with their processes.
  private static List<Map.Entry<String, List<Long>>> tasks(FaultTarget target) throws IOException {
    var id = target.options().getOrDefault("task", "");
    var tasks =
        target.host().tasks().entrySet().stream()
            .filter(task -> task.getKey().startsWith(id))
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
}
