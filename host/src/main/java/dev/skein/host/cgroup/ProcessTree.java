package dev.skein.host.cgroup;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A process and its descendants, as found in `/proc`.
///
/// A process belongs to the tree when it is in the main process's session, descends from a member,
/// or has the mark in its environment. The mark finds background processes that left both session
/// and parent (Jenkins finds a build's leftovers in the same way); one that also cleared its
/// environment escapes. Thread-safe.
///
/// @param mark `NAME=value` in the environment of every process of the tree
/// @param main the first process, or null when it never existed
public record ProcessTree(String mark, @Nullable ProcessId main) {

  /// More rounds than a tree can fork for, because each round stops all processes that it finds.
  private static final int MAX_STOP_ROUNDS = 20;

  /// Sends SIGKILL to all current processes of the tree; false when there are none.
  public boolean kill() throws IOException {
    // Stops all of them first, so that none can fork before it is killed.
    var stopped = new HashSet<ProcessId>();
    for (var round = 0; round < MAX_STOP_ROUNDS; round++) {
      var fresh = false;
      for (var member : members()) {
        if (stopped.add(member.id())) {
          Signals.send(member.id(), Signal.STOP);
          fresh = true;
        }
      }
      if (!fresh) {
        break;
      }
    }
    for (var id : stopped) {
      Signals.send(id, Signal.KILL);
    }
    return !stopped.isEmpty();
  }

  /// Sends a signal to all current processes of the tree.
  public void signal(Signal signal) throws IOException {
    for (var member : members()) {
      Signals.send(member.id(), signal);
    }
  }

  /// Ends the tree's processes from the leaves up, so that their parents reap them. Call it before
  /// [#kill] in a container: orphans go to its first process, which seldom reaps them. Gives up
  /// after about two seconds.
  public void unwind() throws IOException {
    new TreeInterrupt(this).run();
  }

  /// The live processes of the tree.
  List<ProcessStat> members() throws IOException {
    // Processes older than the main one can't belong to the task, so most of the machine need not
    // be read.
    var oldest = main == null ? 0 : main.startTicks();
    var all =
        ProcFs.processes().stream()
            .filter(process -> process.startTicks() >= oldest)
            .collect(Collectors.toMap(ProcessStat::pid, Function.identity(), (a, b) -> a));
    var session = sessionOf(main, all);
    var certain = new HashSet<Long>();
    for (var process : all.values()) {
      if (process.alive()
          && (process.session() == session || ProcFs.hasEnvironment(process.pid(), mark))) {
        certain.add(process.pid());
      }
    }
    var members = new ArrayList<ProcessStat>();
    for (var process : all.values()) {
      if (process.alive() && descends(process, certain, all)) {
        members.add(process);
      }
    }
    return members;
  }

  /// The main process's session, or -1 when another process has its number by now.
  private static long sessionOf(@Nullable ProcessId main, Map<Long, ProcessStat> all) {
    if (main == null) {
      return -1;
    }
    var now = all.get(main.pid());
    return now == null || now.startTicks() == main.startTicks() ? main.pid() : -1;
  }

  private static boolean descends(
      ProcessStat process, Set<Long> ancestors, Map<Long, ProcessStat> all) {
    var seen = new HashSet<Long>();
    for (var at = process; at != null; at = all.get(at.parent())) {
      if (ancestors.contains(at.pid())) {
        return true;
      }
      // Parents change while /proc is read, so the data may contain a cycle.
      if (!seen.add(at.pid())) {
        return false;
      }
    }
    return false;
  }
}
