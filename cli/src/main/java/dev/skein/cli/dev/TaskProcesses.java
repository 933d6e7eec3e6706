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
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Finds the processes of a node's tasks without its daemon. Each task has its own session, begun
/// by a supervisor; its process id and start time are in the task's `status` file. Processes that
/// begin further sessions, as PostgreSQL's do, are found by the task's cgroup if it has one.
public final class TaskProcesses {

  private static final String STATUS = "status";

  /// Finds a task's cgroup in a line of `/proc/PID/cgroup`.
  private static final Pattern CGROUP = Pattern.compile(":(/skein/[^/]+/[^/]+)");

  private final Map<Long, String> taskOfSession = new HashMap<>();
  private final Map<String, String> taskOfCgroup = new HashMap<>();

  private TaskProcesses() {}

  /// The ids of all task processes below a daemon's data directory.
  public static List<Long> of(Path data) throws IOException {
    return byTask(data).values().stream().flatMap(List::stream).toList();
  }

  /// As [#of], ordered by the ids of their tasks. The map is the caller's own.
  public static Map<String, List<Long>> byTask(Path data) throws IOException {
    var found = new TaskProcesses();
    if (Files.isDirectory(data)) {
      found.addTasks(data);
    }
    return found.processes();
  }

  /// Reads each task's file below a path, while tasks come and go.
  private void addTasks(Path path) throws IOException {
    try {
      if (!Files.readAttributes(path, BasicFileAttributes.class, NOFOLLOW_LINKS).isDirectory()) {
        if (path.endsWith(STATUS)) {
          addTask(path);
        }
        return;
      }
      // Containers write the files in volumes, and could name any process of the machine.
      if (path.endsWith("volumes")) {
        return;
      }
      try (var entries = Files.newDirectoryStream(path)) {
        for (var entry : entries) {
          addTasks(entry);
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
    } catch (NoSuchFileException e) {
      // The task was removed meanwhile.
    }
  }

  private void addTask(Path status) throws IOException {
    var words = Files.readString(status).strip().split(" ", -1);
    if (words.length != 5 || !words[0].equals("started")) {
      return;
    }
    var task = status.getName(status.getNameCount() - 2).toString();
    addIfSame(task, words[1], words[2]);
    addIfSame(task, words[3], words[4]);
  }

  private void addIfSame(String task, String pid, String start) {
    if (!pid.matches("[0-9]{1,9}")) {
      return;
    }
    var process =
        ProcFs.stat(Long.parseLong(pid))
            .filter(stat -> start.equals(Long.toString(stat.startTicks())));
    if (process.isPresent()) {
      taskOfSession.put(process.get().session(), task);
      cgroup(process.get())
          .filter(cgroup -> cgroup.endsWith("/" + task))
          .ifPresent(cgroup -> taskOfCgroup.put(cgroup, task));
    }
  }

  private static Optional<String> cgroup(ProcessStat process) {
    return ProcFs.table(process.pid() + "/cgroup").stream()
        .flatMap(line -> CGROUP.matcher(line).results())
        .map(match -> match.group(1))
        .findFirst();
  }

  private Map<String, List<Long>> processes() throws IOException {
    var tasks = new TreeMap<String, List<Long>>();
    for (var process : taskOfSession.isEmpty() ? List.<ProcessStat>of() : ProcFs.processes()) {
      Optional.ofNullable(taskOfSession.get(process.session()))
          .or(() -> cgroup(process).map(taskOfCgroup::get))
          .ifPresent(
              task -> tasks.computeIfAbsent(task, _ -> new ArrayList<>()).add(process.pid()));
    }
    return tasks;
  }
}
