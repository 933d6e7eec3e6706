package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.lab.DetachedShell;
import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.SyscallInjector;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Disks that are full, hang, fail or lose writes.
final class DiskFaults {

  private static final String FILLING = "filled-by-experiment";

  /// Freezes and thaws a disk while a file exists.
  private static final String PULSE =
      """
      pause=$(printf '0.%03d' "$2")
      while [ -e "$0" ]; do
        mountpoint -q "$1" && fsfreeze -f "$1"
        sleep "$pause"
        fsfreeze -u "$1"
        sleep "$pause"
      done
      """;

  private DiskFaults() {}

  static List<Fault> all() {
    return List.of(
        Fault.of(
            "disk.full",
            "The node's disk is full",
            "Fills all free disk space on the node, including space preallocated for the"
                + " Raft log. A manager that cannot write its log must stop instead of"
                + " acknowledging writes, while the others continue. Once space is available,"
                + " it starts and catches up.",
            DiskFaults::fill,
            FaultRequirement.DISK),
        Fault.of(
            "disk.freeze",
            "The node's disk hangs",
            "Blocks all disk writes, including writes to volumes, until the fault ends"
                + " (fsfreeze). A leader that cannot write must step down, and must not"
                + " acknowledge data it has not stored.",
            DiskFaults::freeze,
            FaultRequirement.DISK),
        new Fault(
            "disk.slow",
            "The node's disk hangs repeatedly",
            "Repeatedly freezes and unfreezes the disk for equal periods.",
            List.of(FaultRequirement.DISK),
            true,
            List.of(new Option("ms", "200", "[1-9][0-9]{1,2}", "milliseconds of each, to 999")),
            DiskFaults::slow),
        Fault.of(
                "disk.fail",
                "The node's disk fails all reads and writes",
                "Shuts down the file system, so that every read, write and fsync returns an"
                    + " I/O error. A manager must stop within seconds and never acknowledge data"
                    + " it could not store. Unsynced data is lost, and the fault ends with a"
                    + " reboot.",
                DiskFaults::fail,
                FaultRequirement.DISK)
            .leaving(),
        new Fault(
                "disk.sync-fail",
                "The node's disk fails fsync, but reads and writes succeed",
                "Makes fsync calls in the daemon return an I/O error (using strace, which"
                    + " also slows the daemon). After a failed fsync, the kernel can silently drop"
                    + " the data, so retrying is unsafe. A manager must stop within seconds and"
                    + " acknowledge only writes that a majority has stored.",
                List.of(FaultRequirement.TRACER),
                true,
                List.of(
                    new Option(
                        "which", "all", "all|first", "all of them, or each thread's first one")),
                DiskFaults::failSync)
            .leaving(),
        Fault.of(
                "disk.readonly",
                "The node's disk becomes read-only",
                "Aborts the file system, as a device error would (remount,abort). All writes"
                    + " fail, including writes to volumes, while reads and processes continue. A"
                    + " manager must stop instead of acknowledging writes. Recovery requires a"
                    + " reboot, so the fault ends by rebooting the node. Unsynced data is lost.",
                DiskFaults::abort,
                FaultRequirement.DISK)
            .leaving());
  }

  private static Injection fill(FaultTarget target) throws IOException {
    var node = target.node();
    var file = Machine.disk(node).resolve(FILLING);
    var undo = new ArrayList<>(List.of(List.of("rm", "-f", file.toString())));
    if (node.isRunning()) {
      undo.add(List.of("kill", "-CONT", Long.toString(node.processes().getFirst())));
    }
    undo.add(target.startCommand());
    target.arm(undo);
    LabDisk.fill(file);
    // A manager's log has allocated space ahead, which would last for a while: take them
    // too.
    node.whileHeld(() -> {
      for (var log : openLogs(node)) {
        LabDisk.giveBack(log);
      }
    });
    LabDisk.fill(file);
    return () -> {
      Files.deleteIfExists(file);
      target.restart();
    };
  }

  private static List<Path> openLogs(LabNode node) throws IOException {
    var raft = node.data().resolve("raft");
    if (!Files.exists(raft)) {
      return List.of();
    }
    try (var files = Files.walk(raft)) {
      return files
          .filter(file -> file.getFileName().toString().startsWith("log_inprogress_"))
          .toList();
    }
  }

  private static Injection freeze(FaultTarget target) throws IOException {
    var data = Machine.disk(target.node()).toString();
    target.arm(List.of(List.of("fsfreeze", "-u", data), target.startCommand()));
    Programs.output("fsfreeze", "-f", data);
    return () -> {
      Programs.output("fsfreeze", "-u", data);
      // A manager stops if its disk hangs for too long.
      target.restart();
    };
  }

  private static Injection slow(FaultTarget target) throws IOException {
    var data = Machine.disk(target.node()).toString();
    var going = target.node().beside("slow");
    Files.createFile(going);
    target.arm(List.of(List.of("rm", "-f", going.toString()), target.startCommand()));
    // The script ends by itself and leaves the disk thawed; killing it could leave the disk frozen.
    var pulse = DetachedShell.start(PULSE, going, data, target.text("ms"));
    return () -> {
      Files.deleteIfExists(going);
      pulse.onExit().join();
      target.restart();
    };
  }

  private static Injection fail(FaultTarget target) throws IOException {
    var disk = Machine.disk(target.node());
    return untilReboot(target, () -> LabDisk.fail(disk));
  }

  private static Injection abort(FaultTarget target) throws IOException {
    var disk = Machine.disk(target.node()).toString();
    return untilReboot(target, () -> Programs.output("mount", "-o", "remount,abort", disk));
  }

  private static Injection untilReboot(FaultTarget target, IoRunnable damage) throws IOException {
    var machine = new Machine(target.node());
    var deadman = target.arm(machine.bootCommands());
    damage.run();
    return () -> {
      if (deadman.isArmed()) {
        machine.crash(target);
        target.node().powerOff(List.of());
      }
      target.restart();
    };
  }

  private static Injection failSync(FaultTarget target) throws IOException {
    var error = "error=EIO" + (target.text("which").equals("first") ? ":when=1" : "");
    var tracer = target.node().beside("tracer.pid");
    // Ending the tracer releases the daemon, which usually has ended by then.
    var end = List.of("sh", "-c", "kill \"$(cat \"$0\")\"; rm \"$0\"", tracer.toString());
    target.arm(List.of(end, target.startCommand()));
    SyscallInjector.attach(target.node(), "fsync,fdatasync", error, tracer, target.deadman());
    return () -> {
      Programs.succeeds(end.toArray(String[]::new));
      target.restart();
    };
  }
}
