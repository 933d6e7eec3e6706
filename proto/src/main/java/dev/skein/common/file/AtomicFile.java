package dev.skein.common.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/// Replaces files in one step, so that a reader finds either the old content or the new one.
/// Nothing is synced: use [DurableFile] for a file that must survive a power cut.
public final class AtomicFile {
  private AtomicFile() {}

  /// Replaces a file that has one writer. The file gets the default mode.
  ///
  /// @param suffix is added to the file's name for the temporary file
  public static void write(Path file, String suffix, byte[] content) throws IOException {
    rename(Files.write(file.resolveSibling(file.getFileName() + suffix), content), file);
  }

  /// Replaces a file that several processes may write at once. The file gets the mode 0600, and its
  /// directory is created if necessary.
  ///
  /// @param prefix begins the name of the temporary file
  public static void writePrivate(Path file, String prefix, byte[] content) throws IOException {
    Path directory = Files.createDirectories(file.toAbsolutePath().resolveSibling(""));
    Path temporary = Files.createTempFile(directory, prefix, ".new");
    try {
      rename(Files.write(temporary, content), file);
    } finally {
      Files.deleteIfExists(temporary);
    }
  }

  /// Renames within one file system, replacing a file or an empty directory of the new name.
  public static void rename(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
  }
}
