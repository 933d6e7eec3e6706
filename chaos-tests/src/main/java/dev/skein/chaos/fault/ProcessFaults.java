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
                "The daemon is killed; its tasks go on",
                "SIGKILL to the daemon alone, as by the kernel when memory is short. Its tasks go"
                    + " on and the next daemon takes them over. If it led, another manager must"
                    + " lead within a second or two; no acknowledged write is lost.",
                ProcessFaults::kill,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "crash",
                "The daemon and all its tasks are killed",
                "SIGKILL to everything on the node, as if the machine had stopped; its disk keeps"
                    + " what was written. Its replicas must run elsewhere a few seconds later, and"
                    + " nothing may run twice when it returns."
                    + MACHINE,
                ProcessFaults::crash,
                FaultRequirement.PROCESS)
            .leaving(),
        Fault.of(
                "pause",
                "The daemon and all its tasks are frozen",
                "SIGSTOP to everything on the node, as a suspended virtual machine. A leader that"
                    + " wakes up must not answer from the past; a worker that was given up ends"
                    + " what runs elsewhere by now."
                    + MACHINE,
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
            "SIGKILL to all processes of one task, be it a host process, a container or a virtual"
                + " machine. It must be replaced by its restart policy.",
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
            ProcessFaults::hangTasks),
        Fault.of(
            "containerd.hang",
            "The node's containerd hangs",
            "SIGSTOP to containerd. Running containers go on, but none starts or is removed on the"
                + " node, and no command runs in one, so health checks that are commands suffer"
                + " too.",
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
