package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A file, or a directory with its content.
public final class FileTree {

  private static final String PRIVATE_DIRECTORY = "rwx------";
  private static final int DELETE_ATTEMPTS = 10;

  private FileTree() {}

  /// Deletes the file or directory without following links. Does nothing when there is none. Tries
  /// again when somebody wrote a last file into it meanwhile.
  ///
  /// @throws IOException before it deletes anything, if something is mounted at or below the path
  public static void delete(Path path) throws IOException {
    requireNoMount(path);
    deleteOwn(path);
  }

  /// As [#delete], on any system, for a tree in which nothing is ever mounted.
  public static void deleteOwn(Path path) throws IOException {
    for (var left = DELETE_ATTEMPTS; ; left--) {
      try {
        deleteOnce(path);
        return;
      } catch (DirectoryNotEmptyException e) {
        if (left == 1) {
          throw e;
        }
      }
    }
  }

  /// Returns a directory's entries in no particular order; none if the directory is missing.
  public static List<Path> list(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.toList();
    } catch (NoSuchFileException _) {
      return List.of();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  /// Writes all files of a directory's file system to the disk.
  public static void syncFileSystem(Path directory) throws IOException {
    var readOnlyAndCloseOnExec = 0x80000;
    var descriptor = Libc.call("open", directory, readOnlyAndCloseOnExec);
    try (Closeable _ = () -> Libc.call("close", descriptor)) {
      Libc.call("syncfs", descriptor);
    }
  }

  /// Throws if something is mounted at or below a directory. Passes files, links and missing paths.
  public static void requireNoMount(Path path) throws IOException {
    var point = mountBelow(path);
    if (point.isPresent()) {
      throw new IOException("cannot remove %s: unmount %s first".formatted(path, point.get()));
    }
  }

  /// A mount point at or below a directory; none for files, links and missing paths.
  public static Optional<String> mountBelow(Path path) throws IOException {
    if (!Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      return Optional.empty();
    }
    // Unlike toRealPath, this works when another thread has just deleted the directory.
    var inside = path.toFile().getCanonicalPath() + "/";
    // Device numbers would not show a bind mount of the same file system.
    return mountPoints(Path.of("/proc/self/mounts")).stream()
        .filter(point -> (point + "/").startsWith(inside))
        .findFirst();
  }

  /// The mount points in a process's file `mounts`.
  public static List<String> mountPoints(Path table) throws IOException {
    var mounts = Files.readAllBytes(table);
    // The kernel writes spaces and backslashes as octal escapes.
    return Stream.of(new String(mounts, StandardCharsets.UTF_8).strip().split("\n", -1))
        .map(mount -> mount.split(" ", -1)[1].translateEscapes())
        .toList();
  }

  private static void deleteOnce(Path path) throws IOException {
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.walkFileTree(
        path,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
              throws IOException {
            if (!isUsable(directory)) {
              Files.setPosixFilePermissions(
                  directory, PosixFilePermissions.fromString(PRIVATE_DIRECTORY));
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.deleteIfExists(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
            if (e instanceof NoSuchFileException) {
              return FileVisitResult.CONTINUE; // Its owner was faster.
            }
            throw e;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e)
              throws IOException {
            if (e != null) {
              throw e;
            }
            Files.deleteIfExists(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /// Whether this process may list the directory and change its content.
  static boolean isUsable(Path directory) {
    return Files.isWritable(directory)
        && Files.isExecutable(directory)
        && Files.isReadable(directory);
  }
}
