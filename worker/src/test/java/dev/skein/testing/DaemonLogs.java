package dev.skein.testing;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Set;

/// Keeps the daemons' logs of a failed story, as `CLUSTER/NODE.log` in [Part#failed]. Thread-safe.
///
/// A story may fail during or after the removal of its cluster. So a fixture always saves the logs
/// before the removal, and the copies are deleted once the story has passed.
public final class DaemonLogs {
  private static final Set<Path> CLUSTERS = new LinkedHashSet<>();
  private static boolean inStory;

  private DaemonLogs() {}

  /// Begins a story. A JVM runs one story at a time.
  public static synchronized void beginStory() {
    inStory = true;
  }

  static synchronized void watch(Path cluster) {
    if (inStory) {
      CLUSTERS.add(cluster);
    }
  }

  /// Copies the logs of the story's clusters. Does nothing outside a story, as in the gate.
  public static synchronized void save() {
    CLUSTERS.forEach(DaemonLogs::save);
  }

  /// Copies the logs of the nodes in a directory. An error must not hide the story's own failure,
  /// so it is only printed.
  public static synchronized void save(Path cluster) {
    if (!Files.isDirectory(cluster)) {
      return;
    }
    try (var nodes = Files.newDirectoryStream(cluster)) {
      for (var node : nodes) {
        var log = node.resolve("daemon.log");
        if (Files.exists(log)) {
          var copy = Files.createDirectories(copies(cluster)).resolve(node.getFileName() + ".log");
          Files.copy(log, copy, REPLACE_EXISTING);
        }
      }
    } catch (IOException e) {
      System.err.println("the logs in " + cluster + " could not be kept: " + e);
    }
  }

  /// Deletes the copies if the story has passed, and otherwise says where they are.
  public static synchronized void endStory(boolean passed) throws IOException {
    var saved = CLUSTERS.stream().map(DaemonLogs::copies).filter(Files::exists).toList();
    CLUSTERS.clear();
    inStory = false;
    for (var directory : saved) {
      if (passed) {
        FileTree.delete(directory);
      } else {
        System.err.println("the daemons' logs: " + directory);
      }
    }
  }

  private static Path copies(Path cluster) {
    return Part.failed().resolve(cluster.getFileName());
  }
}
