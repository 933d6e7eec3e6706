package dev.skein.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.skein.common.crypto.Sha256;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The private directory with the control sockets of the user's logins. One process at a time has a
/// socket, so it can count the login's sessions and end the login. Not thread-safe.
final class ControlSockets implements Closeable {
  private static final Set<PosixFilePermission> PRIVATE =
      PosixFilePermissions.fromString("rwx------");

  /// A socket's path has at most 104 bytes on macOS, and ssh adds 17 to the name at first.
  private static final int DIRECTORY_LENGTH_MAX = 64;

  private static final int NAME_DIGITS = 15;
  private static final String LOCKS = "locks";

  private final Path directory;
  private final boolean lasts;
  private final FileChannel locks;

  /// A place for a socket, which may hold the login of an earlier process.
  record Place(Path socket, FileLock lock) {}

  private ControlSockets(Path directory, boolean lasts) throws IOException {
    this.directory = directory;
    this.lasts = lasts;
    locks = FileChannel.open(directory.resolve(LOCKS), CREATE, WRITE);
  }

  /// Opens the user's directory, or a temporary one if others could get into that.
  static ControlSockets open(Map<String, String> environment) throws IOException {
    String user = System.getProperty("user.name");
    Path own = Path.of(environment.getOrDefault("XDG_RUNTIME_DIR", ""), "skein-ssh");
    if (!own.isAbsolute() || own.toString().length() > DIRECTORY_LENGTH_MAX) {
      // The temporary directory of macOS is too long.
      own = Path.of("/tmp", "skein-ssh-" + digest(user));
    }
    return makePrivate(own, user)
        ? new ControlSockets(own, true)
        : new ControlSockets(Files.createTempDirectory(Path.of("/tmp"), "skein-ssh"), false);
  }

  private static boolean makePrivate(Path directory, String user) {
    try {
      try {
        Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(PRIVATE));
      } catch (FileAlreadyExistsException earlier) {
        // It is checked like a new one.
      }
      PosixFileAttributes found =
          Files.readAttributes(directory, PosixFileAttributes.class, NOFOLLOW_LINKS);
      return found.isDirectory()
          && found.owner().getName().equals(user)
          && found.permissions().equals(PRIVATE);
    } catch (IOException unusable) {
      return false;
    }
  }

  private static String digest(String text) {
    return Sha256.hex(text.getBytes(UTF_8)).substring(0, NAME_DIGITS);
  }

  /// Whether a later process finds these sockets.
  boolean lasts() {
    return lasts;
  }

  /// Takes the first free place for a login.
  ///
  /// @param identity all that decides where the login leads and with which rights
  Place take(String identity) throws IOException {
    for (int number = 0; ; number++) {
      String name = digest(number + " " + identity);
      FileLock lock = lockByte(Long.parseLong(name, 16));
      if (lock != null) {
        return new Place(directory.resolve(name), lock);
      }
    }
  }

  private @Nullable FileLock lockByte(long position) throws IOException {
    try {
      return locks.tryLock(position, 1, false);
    } catch (OverlappingFileLockException ours) {
      return null;
    }
  }

  /// Frees all places.
  @Override
  public void close() throws IOException {
    locks.close();
    if (!lasts) {
      Files.deleteIfExists(directory.resolve(LOCKS));
      Files.deleteIfExists(directory);
    }
  }
}
