package dev.skein.cli.dev;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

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
    if (!Files.isDirectory(data)) {
      return List.of();
    }
    Files.walkFileTree(data, new StatusFiles(sessions, except));
    return sessions.isEmpty() ? List.of() : inSessions(sessions);
  }

  /// Reads each task's file, while tasks come and go.
  private static final class StatusFiles extends SimpleFileVisitor<Path> {

    private final Set<Long> sessions;
    private final String except;

    StatusFiles(Set<Long> sessions, String except) {
      this.sessions = sessions;
      this.except = except;
    }

    @Override
    public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
      // Containers write the files in volumes, and could name any process of the machine.
      return directory.endsWith("volumes") || (!except.isEmpty() && directory.endsWith(except))
          ? FileVisitResult.SKIP_SUBTREE
          : FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
      if (file.endsWith(STATUS)) {
        try {
          addSession(file, sessions);
        } catch (NoSuchFileException e) {
          return FileVisitResult.CONTINUE;
        }
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
      if (failure instanceof NoSuchFileException) {
        return FileVisitResult.CONTINUE;
      }
      throw failure;
    }

    @Override
    public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException failure)
        throws IOException {
      return failure == null || failure instanceof NoSuchFileException
          ? FileVisitResult.CONTINUE
          : super.postVisitDirectory(directory, failure);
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
