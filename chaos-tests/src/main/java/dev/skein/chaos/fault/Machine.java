package dev.skein.chaos.fault;

import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.cli.dev.DevNode;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/// An isolated node as a whole machine, which a fault switches off. It remembers the machine's
/// processes, because tasks can't be found once their disk has failed. Used by one thread.
final class Machine {

  private static final Duration END_WITHIN = Duration.ofSeconds(30);

  /// Kills the processes `PID:START` that still run.
  private static final String KILL =
      """
      for each; do
        start=$(sed 's/.*) //' "/proc/${each%:*}/stat" 2>/dev/null | cut -d ' ' -f 20)
        [ "$start" != "${each#*:}" ] || kill -9 "${each%:*}"
      done
      """;

  /// A file system that has failed writes nothing more, so its image can be mounted a second time.
  /// One that works belongs to a node that has booted meanwhile.
  private static final String UNMOUNT = "touch \"$0\" 2>/dev/null || umount -l \"$0\"";

  private final LabNode node;
  private final Set<ProcessId> known = new LinkedHashSet<>();

  Machine(LabNode node) throws IOException {
    this.node = node;
    remember(node.processes());
    remember(others());
  }

  /// Whether a fault's target is an isolated node of a lab.
  static boolean isAt(FaultTarget target) {
    return target.member() instanceof LabNode node && node.isIsolated();
  }

  /// Where the node's disk is mounted.
  ///
  /// @throws NoTargetException if the node is off: the directory is then on the host's own disk
  static Path disk(LabNode node) throws NoTargetException {
    if (!LabDisk.isMounted(node.data())) {
      throw new NoTargetException(node + " is off, and its disk is not mounted");
    }
    return node.data();
  }

  /// Freezes all of the target, and silences its kernel.
  static Injection pause(FaultTarget target) throws IOException {
    var node = target.node();
    var machine = node.machine();
    Freeze.Finder all =
        () -> {
          var found = new ArrayList<>(node.processes());
          found.addAll(node.programs());
          found.addAll(machine.helpers());
          found.addAll(machine.containerdAndShims());
          return found;
        };
    var frozen = Freeze.of(target, all, List.of(machine.plugCommand()));
    machine.unplug();
    return frozen;
  }

  /// The processes that are found without the disk. A containerd that the lab could not start again
  /// is spared.
  private List<Long> others() throws IOException {
    var machine = node.machine();
    var found = new ArrayList<Long>();
    node.daemon().ifPresent(daemon -> found.add(daemon.pid()));
    found.addAll(node.programs());
    found.addAll(machine.helpers());
    if (machine.startsContainerd()) {
      found.addAll(machine.containerdAndShims());
    }
    return found;
  }

  private void remember(List<Long> pids) {
    pids.forEach(pid -> ProcFs.stat(pid).ifPresent(process -> known.add(process.id())));
  }

  private List<Long> alive() throws IOException {
    remember(others());
    try {
      remember(node.processes());
    } catch (IOException e) {
      // The disk has failed, so no further task can have started.
    }
    return known.stream().filter(ProcFs::alive).map(ProcessId::pid).toList();
  }

  /// The commands that boot the machine, however far it was switched off.
  List<List<String>> bootCommands() {
    var kill = new ArrayList<>(List.of("sh", "-c", KILL, "kill"));
    known.forEach(process -> kill.add(process.pid() + ":" + process.startTicks()));
    return List.of(
        kill,
        List.of("sh", "-c", UNMOUNT, node.data().toString()),
        node.machine().plugCommand(),
        node.startCommand());
  }

  /// Stops the machine in an instant: nothing runs, and no peer is told that a connection ends.
  void halt() throws IOException {
    node.machine().unplug();
    DevNode.signal("STOP", known.stream().filter(ProcFs::alive).map(ProcessId::pid).toList());
  }

  /// Halts the machine and ends its processes. Its disk keeps what was written.
  void crash(FaultTarget target) throws IOException {
    halt();
    target
        .cluster()
        .await(
            "the processes of " + node + " have ended",
            END_WITHIN,
            () -> {
              var left = alive();
              DevNode.signal("KILL", left);
              return left.isEmpty() && !node.isRunning();
            });
  }

  /// As [#crash], and what was not fsynced is lost.
  void cutPower(FaultTarget target) throws IOException {
    halt();
    LabDisk.fail(disk(node));
    // A process that waits for a frozen disk can't be killed.
    Programs.succeeds("fsfreeze", "-u", node.data().toString());
    crash(target);
    node.powerOff(List.of());
  }
}
