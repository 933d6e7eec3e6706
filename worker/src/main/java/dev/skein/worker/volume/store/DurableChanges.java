package dev.skein.worker.volume.store;

import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.DurableFile;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/// Changes of files that are on the disk when the call returns. All but [#erase] are atomic.
class DurableChanges {
  void makeDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(parent(directory))) {
      makeDirectory(parent(directory));
    }
    Files.createDirectories(directory);
    sync(parent(directory));
  }

  void write(Path file, byte[] content) throws IOException {
    makeDirectory(parent(file));
    ChecksummedFile.write(file, content, true);
  }

  void rename(Path from, Path to) throws IOException {
    AtomicFile.rename(from, to);
    sync(parent(to));
    sync(parent(from));
  }

  /// Deletes a tree of any depth.
  void erase(Path tree) throws IOException {
    FileTree.requireNoMount(tree);
    Programs.runToEnd(
        "cannot delete " + tree, List.of("rm", "-rf", "--one-file-system", tree.toString()));
  }

  /// A step that finds its work done calls this too: the daemon may have died before it.
  void sync(Path directory) throws IOException {
    DurableFile.sync(directory);
  }

  /// Writes all files below a directory to the disk, with the rest of their file system.
  void syncTree(Path directory) throws IOException {
    FileTree.syncFileSystem(directory);
  }

  private static Path parent(Path path) {
    return Objects.requireNonNull(path.getParent());
  }
}
