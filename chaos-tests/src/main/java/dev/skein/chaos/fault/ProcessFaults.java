package dev.skein.chaos.fault;

import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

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
            FaultRequirement.PROCESS),
        Fault.of(
            "crash",
            "The daemon and all its tasks are killed",
            "SIGKILL to everything on the node, as if the machine had stopped; its disk keeps what"
                + " was written. Its replicas must run elsewhere a few seconds later, and nothing"
                + " may run twice when it returns.",
            ProcessFaults::crash,
            FaultRequirement.PROCESS),
        Fault.of(
            "pause",
            "The daemon and all its tasks are frozen",
            "SIGSTOP to everything on the node, as a suspended virtual machine. A leader that wakes"
                + " up must not answer from the past; a worker that was given up ends what runs"
                + " elsewhere by now.",
            ProcessFaults::pause,
            FaultRequirement.PROCESS),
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
            List.of(),
            target -> onTasks(target, "KILL")),
        Fault.of(
            "task.hang",
            "The tasks of the node hang",
            "SIGSTOP to the processes of the tasks, while the daemon goes on. Only a health check"
                + " notices that.",
            target -> onTasks(target, "STOP"),
            FaultRequirement.PROCESS));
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

  private static Injection onTasks(FaultTarget target, String signal) throws IOException {
    var processes = target.host().taskProcesses();
    if (processes.isEmpty()) {
      throw new NoTargetException("no task runs on " + target.host().name());
    }
    var chosen =
        signal.equals("KILL")
            ? List.of(processes.get(target.random().nextInt(processes.size())))
            : processes;
    var deadman = target.arm(signal.equals("STOP") ? List.of(signal("CONT", chosen)) : List.of());
    DevNode.signal(signal, chosen);
    return deadman::fire;
  }

  private static List<String> signal(String signal, List<Long> processes) {
    var words = new ArrayList<>(List.of("kill", "-s", signal));
    processes.forEach(pid -> words.add(Long.toString(pid)));
    return words;
  }
}
