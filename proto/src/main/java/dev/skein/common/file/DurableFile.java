package dev.skein.common.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/// Changes of files that survive a power cut: a file has either its old content or the new one.
/// [AtomicFile] is cheaper, for files that need only survive the death of a process.
public final class DurableFile {
  private DurableFile() {}

  /// Replaces a file atomically, readable by its owner only: temporary file with mode 0600, fsync,
  /// rename, fsync of the directory.
  public static void write(Path file, byte[] content) throws IOException {
    Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
    Files.deleteIfExists(temporary);
    write(file, temporary, content, true);
  }

  /// Replaces a file as [#write(Path, byte[])] does, through a temporary file that must not exist.
  ///
  /// @param durable false omits both fsyncs
  public static void write(Path file, Path temporary, byte[] content, boolean durable)
      throws IOException {
    try (FileChannel channel =
        FileChannel.open(
            temporary,
            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
      ByteBuffer buffer = ByteBuffer.wrap(content);
      while (buffer.hasRemaining()) {
        channel.write(buffer);
      }
      if (durable) {
        channel.force(true);
      }
    }
    AtomicFile.rename(temporary, file);
    if (durable) {
      sync(directoryOf(file));
    }
  }

  /// Renames a file or directory atomically, and syncs the directory of its new name.
  public static void rename(Path from, Path to) throws IOException {
    AtomicFile.rename(from, to);
    sync(directoryOf(to));
  }

  /// Makes a file's content durable, or the creations, renames and removals in a directory. Linux
  /// allows fsync on a descriptor that is open for reading.
  public static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  /// Creates a directory and its parents, owner-only, and makes each new one durable.
  public static void createDirectories(Path directory) throws IOException {
    Path absolute = directory.toAbsolutePath();
    if (Files.isDirectory(absolute)) {
      return;
    }
    createDirectories(directoryOf(absolute));
    // Another thread may be making it too.
    Files.createDirectories(
        absolute,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    sync(directoryOf(absolute));
  }

  private static Path directoryOf(Path file) {
    Path parent = file.toAbsolutePath().getParent();
    if (parent == null) {
      throw new IllegalArgumentException(file + " has no parent directory");
    }
    return parent;
  }
}
