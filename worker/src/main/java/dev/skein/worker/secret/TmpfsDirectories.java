package dev.skein.worker.secret;

import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// A directory for each task on a tmpfs of the machine. It outlives the daemon, as the task does,
/// but not a reboot. Mounting nothing, it needs no root, and containerd sees it. Thread-safe.
public final class TmpfsDirectories {
  private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs");

  private final String prefix;
  private final List<Path> candidates;

  /// @param nodeId separates the daemons of one machine
  public TmpfsDirectories(String nodeId) {
    this(
        nodeId,
        Stream.of("/run", System.getenv("XDG_RUNTIME_DIR"), "/dev/shm")
            .filter(path -> path != null && path.startsWith("/"))
            .map(Path::of)
            .toList());
  }

  TmpfsDirectories(String nodeId, List<Path> candidates) {
    this.prefix = "skein-files-" + nodeId + "-";
    this.candidates = candidates;
  }

  /// Makes the task's directory anew, open to this daemon's user only.
  Path create(String taskId) throws IOException {
    remove(taskId);
    for (var base : candidates) {
      if (isUsable(base) && hasMemory(Files.getFileStore(base))) {
        // Fails if another user has taken the name.
        return Files.createDirectory(
            base.resolve(prefix + taskId),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
    }
    throw new IOException(
        "secrets and configs need a writable tmpfs with a tenth free, at one of " + candidates);
  }

  /// Leaves the last tenth to others: containerd and systemd fail when `/run` is full.
  private static boolean hasMemory(FileStore store) throws IOException {
    return IN_MEMORY.contains(store.type()) && store.getUsableSpace() >= store.getTotalSpace() / 10;
  }

  void remove(String taskId) throws IOException {
    for (var base : candidates) {
      if (isUsable(base)) {
        removeOwn(base.resolve(prefix + taskId));
      }
    }
  }

  /// Removes the directories of all other tasks of this node.
  public void retain(Set<String> taskIds) throws IOException {
    for (var base : candidates.stream().filter(TmpfsDirectories::isUsable).toList()) {
      try (var entries = Files.newDirectoryStream(base, prefix + "*")) {
        for (var entry : entries) {
          if (!taskIds.contains(base.relativize(entry).toString().substring(prefix.length()))) {
            removeOwn(entry);
          }
        }
      }
    }
  }

  private static boolean isUsable(Path base) {
    return Files.isDirectory(base) && Files.isWritable(base);
  }

  /// Leaves what others made: they could swap a directory for a link while it is walked.
  private static void removeOwn(Path directory) throws IOException {
    try {
      if (Files.getOwner(directory, LinkOption.NOFOLLOW_LINKS)
          .equals(Files.getOwner(Path.of("/proc/self")))) {
        FileTree.delete(directory);
      }
    } catch (NoSuchFileException gone) {
      // Nothing to remove.
    }
  }
}
