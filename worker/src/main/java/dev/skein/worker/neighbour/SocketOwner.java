package dev.skein.worker.neighbour;

import dev.skein.host.cgroup.ProcessContainment;
import dev.skein.host.net.ListeningSockets;
import dev.skein.host.net.ListeningSockets.Listener;
import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Who holds a listening socket.
enum SocketOwner {
  /// A daemon, HTTP proxy or task of any node on this machine.
  SKEIN,
  OTHER_PROGRAM,
  /// The kernel, a process that is starting or exiting, or one that this daemon may not inspect.
  UNKNOWN;

  /// The kernel's default limit for one process. A busy proxy may get a socket at any descriptor.
  private static final int DESCRIPTORS_MAX = 1 << 20;

  private static final int CAP_SYS_PTRACE = 19;

  private static final Set<String> MAIN_CLASSES =
      Set.of("dev.skein.cli.Main", "dev.skein.ingress.process.ProxyMain");

  /// Each child of a JVM begins as this program, with copies of all of the JVM's sockets.
  private static final String SPAWN_HELPER = "/jspawnhelper";

  /// Searches the descriptors of all processes. Leaves out the sockets whose owner is unknown.
  static Map<Listener, SocketOwner> of(List<Listener> listeners) throws IOException {
    var owners = new HashMap<Listener, SocketOwner>();
    for (var process : ProcFs.processes()) {
      var held = ListeningSockets.heldBy(process.pid(), listeners, DESCRIPTORS_MAX);
      var owner = held.isEmpty() ? UNKNOWN : ofProcess(process.pid());
      if (owner != UNKNOWN) {
        // A child that has just started its program has closed the sockets that it inherited.
        var kept =
            owner == SKEIN ? held : ListeningSockets.heldBy(process.pid(), held, DESCRIPTORS_MAX);
        kept.forEach(each -> owners.merge(each, owner, (one, two) -> one == SKEIN ? one : two));
      }
    }
    if (!canInspectAllProcesses()) {
      // The HTTP proxy hides its descriptors even from its own user.
      var uid = Long.parseLong(ownStatus("Uid").split("\\s+", 2)[0]);
      ListeningSockets.openedBy(uid, listeners).forEach(each -> owners.putIfAbsent(each, SKEIN));
    }
    return owners;
  }

  static boolean canInspectAllProcesses() {
    return (Long.parseUnsignedLong(ownStatus("CapEff"), 16) & (1L << CAP_SYS_PTRACE)) != 0;
  }

  private static String ownStatus(String field) {
    return ProcFs.fields(ProcessHandle.current().pid(), "status").getOrDefault(field, "0");
  }

  private static SocketOwner ofProcess(long pid) {
    var isTask =
        ProcFs.variable(pid, ProcessContainment.MARK_NAME).isPresent()
            || ProcFs.table(pid + "/cgroup").stream().anyMatch(line -> line.contains("/skein/"));
    // Last, because an exiting process loses its arguments and environment before its sockets.
    var arguments = ProcFs.arguments(pid);
    if (isTask || arguments.stream().anyMatch(MAIN_CLASSES::contains)) {
      return SKEIN;
    }
    return arguments.isEmpty() || arguments.getFirst().endsWith(SPAWN_HELPER)
        ? UNKNOWN
        : OTHER_PROGRAM;
  }
}
