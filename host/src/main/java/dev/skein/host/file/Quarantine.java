package dev.skein.host.file;

import dev.skein.common.file.AtomicFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Moves damaged files out of the way, so that the damage affects nothing else. They stay in their
/// directory for inspection.
public final class Quarantine {

  /// The suffix of a damaged file's new name.
  public static final String SUFFIX = ".corrupt";

  private static final Logger LOG = LoggerFactory.getLogger(Quarantine.class);

  private Quarantine() {}

  /// Renames the damaged file or directory, replacing one that was set aside before. Logs a
  /// warning. If renaming fails, the file stays.
  ///
  /// @param damage the defect, for the log
  public static void move(Path path, String damage) {
    var aside = path.resolveSibling(path.getFileName() + SUFFIX);
    try {
      FileTree.delete(aside);
      AtomicFile.rename(path, aside);
      LOG.warn("{} is damaged: {}. It is kept as {}", path, damage, aside.getFileName());
    } catch (IOException e) {
      LOG.warn("{} is damaged: {}. It can't be set aside: {}", path, damage, e.toString());
    }
  }

  /// Sets aside anything at this path that is not a file.
  public static void unlessFile(Path path) {
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && !Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
      move(path, "it is not a file");
    }
  }

  /// Makes a directory and its parents. Sets aside anything else in their place, and a directory
  /// that can't be used.
  public static void unlessDirectory(Path directory) throws IOException {
    for (var at = directory; at != null && !Files.isDirectory(at); at = at.getParent()) {
      if (Files.exists(at, LinkOption.NOFOLLOW_LINKS)) {
        move(at, "it is not a directory");
      }
    }
    Files.createDirectories(directory);
    if (!FileTree.isUsable(directory) && !allow(directory)) {
      move(directory, "this daemon may not use it");
      Files.createDirectories(directory);
    }
  }

  /// Restores the permissions of the daemon's user, which only the owner may do.
  private static boolean allow(Path directory) {
    try {
      var permissions = Files.getPosixFilePermissions(directory);
      permissions.addAll(
          List.of(
              PosixFilePermission.OWNER_READ,
              PosixFilePermission.OWNER_WRITE,
              PosixFilePermission.OWNER_EXECUTE));
      Files.setPosixFilePermissions(directory, permissions);
      return FileTree.isUsable(directory);
    } catch (IOException e) {
      LOG.debug("{} belongs to somebody else", directory, e);
      return false;
    }
  }
}
