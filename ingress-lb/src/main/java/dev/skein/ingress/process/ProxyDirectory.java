package dev.skein.ingress.process;

import dev.skein.common.time.Wait;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.ingress.requestlog.RequestLogFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// The files of a node's HTTP proxies. Each proxy has a socket with its process's number as name.
///
/// @param path only the daemon's user may enter it
/// @param journal a directory in which every worker of this node writes, whatever its release
public record ProxyDirectory(Path path, Path journal) {
  /// How long the requests under way may take when a proxy must end.
  static final Duration LAST_REQUESTS = Duration.ofSeconds(5);

  private static final String SOCKET = ".sock";
  private static final int O_PATH = 0x20_0000;

  static String socketName(long pid) {
    return pid + SOCKET;
  }

  /// What the JVM of the latest proxy has printed.
  Path output() {
    return path.resolve("output");
  }

  /// The only place where a proxy may write.
  Path logs() {
    return path.resolve("log");
  }

  /// The request log, which may not exist yet.
  public RequestLogFiles requestLog() {
    return new RequestLogFiles(logs().resolve(RequestLogFiles.NAME));
  }

  /// How far the daemon has forwarded the request log.
  public Path forwardedRequests() {
    return path.resolve("forwarded-requests");
  }

  /// The proxies that run. Removes the sockets of those that have ended.
  public List<ProcessId> processes() throws IOException {
    var found = new ArrayList<ProcessId>();
    if (!Files.isDirectory(path)) {
      return found;
    }
    try (var sockets = Files.newDirectoryStream(path, "[0-9]*" + SOCKET)) {
      for (var socket : sockets) {
        var pid = String.valueOf(socket.getFileName()).replace(SOCKET, "");
        var stat = pid.matches("[0-9]{1,9}") ? ProcFs.stat(Long.parseLong(pid)).orElse(null) : null;
        if (stat != null && isProxy(stat)) {
          found.add(stat.id());
        } else {
          Files.deleteIfExists(socket);
        }
      }
    }
    return found;
  }

  /// Also the proxies that are starting and have no socket yet. It searches all processes.
  public List<ProcessId> withStarting() throws IOException {
    var found = new ArrayList<ProcessId>();
    for (var stat : Files.isDirectory(path) ? ProcFs.processes() : List.<ProcessStat>of()) {
      if (isProxy(stat) && !seesOtherFiles(stat)) {
        found.add(stat.id());
      }
    }
    return found;
  }

  /// A node in a container may have the same path.
  private boolean seesOtherFiles(ProcessStat stat) {
    try {
      return !Files.isSameFile(path, Path.of("/proc/" + stat.pid() + "/root", realPath()));
    } catch (IOException e) {
      // Only root may look into a proxy that has finished its start.
      return false;
    }
  }

  /// After a restart of the machine, any process may have the number.
  private boolean isProxy(ProcessStat stat) throws IOException {
    var words = ProcFs.arguments(stat.pid());
    int main = words.indexOf(ProxyCommand.MAIN);
    return main > 0 && main + 1 < words.size() && words.get(main + 1).equals(realPath());
  }

  String realPath() throws IOException {
    return path.toRealPath().toString();
  }

  /// Ends all proxies, and waits for that. No daemon may look after them.
  public void endAll() throws IOException {
    for (var signal : List.of(Signal.TERM, Signal.KILL)) {
      var running = withStarting();
      for (var each : running) {
        Signals.send(each, signal);
      }
      Wait.upTo(LAST_REQUESTS.plusSeconds(1))
          .uninterruptibly()
          .until(() -> running.stream().noneMatch(ProcFs::alive));
    }
  }

  /// A descriptor through which a file stays within reach, whoever may enter its parents.
  static int pin(Path file) throws IOException {
    return Libc.call("open", file, O_PATH);
  }

  static Path pathOf(int pinned) {
    return Path.of("/proc/self/fd/" + pinned);
  }
}
