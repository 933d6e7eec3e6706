package dev.skein.testcluster;

import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Checks that a cluster leaves nothing behind.
final class Leftovers {

  private Leftovers() {}

  /// Fails if a process still runs below `root`, or files are left there.
  static void requireNone(Path root) throws IOException {
    var left = new ArrayList<String>();
    for (var process : ProcFs.processes()) {
      var line = String.join(" ", ProcFs.arguments(process.pid()));
      if (line.contains(root + "/")) {
        left.add(process.pid() + ": " + line);
      }
    }
    try (var files = Files.list(root)) {
      files.forEach(file -> left.add(file.toString()));
    }
    if (!left.isEmpty()) {
      throw new AssertionError("left behind: " + String.join("\n", left));
    }
  }

  /// The existing cgroups of a node's tasks.
  static List<Path> cgroups(String nodeId) throws IOException {
    var found = new ArrayList<Path>();
    var top = Path.of("/sys/fs/cgroup");
    if (nodeId.isEmpty() || !Files.isDirectory(top)) {
      return found;
    }
    try (var hierarchies = Files.list(top)) {
      hierarchies
          .map(h -> h.resolve("skein").resolve(nodeId))
          .filter(Files::exists)
          .forEach(found::add);
    }
    var unified = top.resolve("skein").resolve(nodeId);
    if (Files.exists(unified)) {
      found.add(unified);
    }
    return found;
  }
}
