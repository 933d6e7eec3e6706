package dev.skein.cli.dev;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Finds the processes of a node's tasks without its daemon. Each task has its own session, begun
/// by a supervisor; its process id and start time are in the task's `status` file.
public final class TaskProcesses {

  private static final String STATUS = "status";

  private TaskProcesses() {}

  /// The ids of all task processes below a daemon's data directory.
  public static List<Long> of(Path data) throws IOException {
    return of(data, "");
  }

  /// As [#of(Path)], without the processes of one task.
  ///
  /// @param except the id of the task to skip
  public static List<Long> of(Path data, String except) throws IOException {
    var sessions = new HashSet<Long>();
    if (Files.isDirectory(data)) {
      addSessions(data, except, sessions);
    }
    return sessions.isEmpty() ? List.of() : inSessions(sessions);
  }

  /// Reads each task's file below a path, while tasks come and go.
  private static void addSessions(Path path, String except, Set<Long> sessions) throws IOException {
    try {
      if (!Files.readAttributes(path, BasicFileAttributes.class, NOFOLLOW_LINKS).isDirectory()) {
        if (path.endsWith(STATUS)) {
          addSession(path, sessions);
        }
        return;
      }
      // Containers write the files in volumes, and could name any process of the machine.
      if (path.endsWith("volumes") || path.endsWith(except)) {
        return;
      }
      try (var entries = Files.newDirectoryStream(path)) {
        for (var entry : entries) {
          addSessions(entry, except, sessions);
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
    } catch (NoSuchFileException e) {
      // The task was removed meanwhile.
    }
  }

  private static void addSession(Path status, Set<Long> sessions) throws IOException {
    var words = Files.readString(status).strip().split(" ", -1);
    if (words.length != 5 || !words[0].equals("started")) {
      return;
    }
    addIfSame(words[1], words[2], sessions);
    addIfSame(words[3], words[4], sessions);
  }

  private static void addIfSame(String pid, String start, Set<Long> sessions) {
    if (pid.matches("[0-9]{1,9}")) {
      ProcFs.stat(Long.parseLong(pid))
          .filter(stat -> start.equals(Long.toString(stat.startTicks())))
          .ifPresent(stat -> sessions.add(stat.session()));
    }
  }

  private static List<Long> inSessions(Set<Long> sessions) throws IOException {
    return ProcFs.processes().stream()
        .filter(stat -> sessions.contains(stat.session()))
        .map(ProcessStat::pid)
        .toList();
  }
}
