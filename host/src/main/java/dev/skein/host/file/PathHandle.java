package dev.skein.host.file;

import static java.util.Objects.requireNonNull;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// An open reference (`O_PATH`) to a file, directory or symbolic link. No method follows a link, so
/// whoever changes a tree meanwhile can't lead a walk out of it. Names are single components, in
/// UTF-8 whatever the daemon's locale is. For one thread.
public final class PathHandle implements AutoCloseable {
  private static final int O_PATH = 0x200000;
  private static final int O_CLOEXEC = 0x80000;
  private static final int O_WRONLY_CREAT_EXCL = 0x1 | 0x40 | 0x80;
  private static final int O_NOFOLLOW =
      System.getProperty("os.arch", "").equals("aarch64") ? 0x8000 : 0x20000;
  private static final int AT_FDCWD = -100;
  private static final int AT_REMOVEDIR = 0x200;
  private static final int AT_SYMLINK_FOLLOW = 0x400;
  private static final int PATH_MAX = 4096;
  private static final int OWNER_ONLY = 0700;
  private static final int ENOENT = 2;
  private static final int ENOTDIR = 20;

  /// Offsets in `struct linux_dirent64`.
  private static final int D_RECLEN = 16;

  private static final int D_NAME = 19;

  private static final Map<Integer, String> ERRORS =
      Map.of(
          16, "it is a mount point",
          18, "it is on another file system",
          39, "it is a directory that is not empty");

  /// The kinds of files, with their bits in a mode.
  public enum Type {
    FIFO(1),
    CHARACTER_DEVICE(2),
    DIRECTORY(4),
    BLOCK_DEVICE(6),
    REGULAR(8),
    LINK(10),
    SOCKET(12);

    private final int bits;

    Type(int bits) {
      this.bits = bits;
    }
  }

  /// What stat(2) says.
  ///
  /// @param key the same for all hard links of a file
  /// @param device the numbers of a device file
  public record Stat(
      int mode, int uid, int gid, long size, Instant mtime, int links, Object key, long device) {
    public Type type() {
      return Stream.of(Type.values())
          .filter(type -> type.bits == mode >> 12)
          .findFirst()
          .orElse(Type.SOCKET);
    }
  }

  private final int descriptor;

  private PathHandle(int descriptor) {
    this.descriptor = descriptor;
  }

  /// Pins what a trusted path leads to.
  public static PathHandle open(Path path) throws IOException {
    return new PathHandle(call("open", path, O_PATH | O_CLOEXEC));
  }

  /// Pins an entry of this directory.
  ///
  /// @throws NoSuchFileException if there is none, or this is no directory
  public PathHandle child(String name) throws IOException {
    return new PathHandle(call("openat", descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
  }

  /// Leads to exactly this file until it is closed. Open it only if the file is regular.
  public Path path() {
    return Path.of("/proc/self/fd/" + descriptor);
  }

  public Stat stat() throws IOException {
    var all =
        Files.readAttributes(path(), "unix:mode,uid,gid,size,lastModifiedTime,nlink,fileKey,rdev");
    return new Stat(
        (int) requireNonNull(all.get("mode")),
        (int) requireNonNull(all.get("uid")),
        (int) requireNonNull(all.get("gid")),
        (long) requireNonNull(all.get("size")),
        ((FileTime) requireNonNull(all.get("lastModifiedTime"))).toInstant(),
        (int) requireNonNull(all.get("nlink")),
        requireNonNull(all.get("fileKey")),
        (long) requireNonNull(all.get("rdev")));
  }

  /// The text of this symbolic link.
  public String linkTarget() throws IOException {
    try (var arena = Arena.ofConfined()) {
      var text = arena.allocate(PATH_MAX + 1);
      call("readlinkat", descriptor, "", text.address(), PATH_MAX);
      return text.getString(0);
    }
  }

  /// Gets the names in a directory.
  @FunctionalInterface
  public interface Visitor {
    void visit(String name) throws IOException;
  }

  /// Visits the names in this directory, in no order.
  public void list(Visitor visitor) throws IOException {
    try (var arena = Arena.ofConfined();
        var directory = new PathHandle(call("openat", descriptor, ".", O_CLOEXEC))) {
      var entries = arena.allocate(PATH_MAX, Long.BYTES);
      for (int size;
          (size = call("getdents64", directory.descriptor, entries.address(), PATH_MAX)) > 0; ) {
        for (var at = 0;
            at < size;
            at += entries.get(ValueLayout.JAVA_SHORT, (long) at + D_RECLEN)) {
          var name = entries.getString((long) at + D_NAME);
          if (!name.equals(".") && !name.equals("..")) {
            visitor.visit(name);
          }
        }
      }
    }
  }

  /// Makes an empty regular file in this directory.
  public PathHandle makeFile(String name) throws IOException {
    return new PathHandle(
        call("openat", descriptor, name, O_WRONLY_CREAT_EXCL | O_CLOEXEC, OWNER_ONLY));
  }

  public PathHandle makeDirectory(String name) throws IOException {
    call("mkdirat", descriptor, name, OWNER_ONLY);
    return child(name);
  }

  public PathHandle makeFifo(String name) throws IOException {
    call("mkfifoat", descriptor, name, OWNER_ONLY);
    return child(name);
  }

  public PathHandle makeSymbolicLink(String name, String target) throws IOException {
    call("symlinkat", target, descriptor, name);
    return child(name);
  }

  public PathHandle makeHardLink(String name, PathHandle target) throws IOException {
    call("linkat", AT_FDCWD, target.path(), descriptor, name, AT_SYMLINK_FOLLOW);
    return child(name);
  }

  /// Moves an entry of this directory, replacing a file or link atomically.
  public void move(String name, PathHandle directory, String newName) throws IOException {
    call("renameat", descriptor, name, directory.descriptor, newName);
  }

  /// Gives this regular file the content of another. Unlike after a [#move], the containers that
  /// have mounted this file go on sharing it.
  public void rewrite(PathHandle source) throws IOException {
    if (stat().type() != Type.REGULAR || source.stat().type() != Type.REGULAR) {
      throw new IOException("it is mounted, and no regular file");
    }
    try (var channel = FileChannel.open(path(), StandardOpenOption.WRITE)) {
      channel.truncate(Files.copy(source.path(), Channels.newOutputStream(channel))).force(true);
    }
  }

  /// Whether this entry of the directory is a mount point. In another mount namespace the kernel
  /// does not refuse to delete or replace a mount point, but ends the mount.
  public boolean isMountedIn(PathHandle directory) throws IOException {
    return !mount().equals(directory.mount());
  }

  private List<String> mount() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/fdinfo/" + descriptor)).stream()
        .filter(line -> line.startsWith("mnt_id:"))
        .toList();
  }

  /// Deletes a file, a link or an empty directory in this directory.
  public void delete(String name, Type type) throws IOException {
    call("unlinkat", descriptor, name, type == Type.DIRECTORY ? AT_REMOVEDIR : 0);
  }

  /// Sets the owner, and then the permissions unless this is a symbolic link.
  public void setAccess(int uid, int gid, int permissions) throws IOException {
    call("chown", path(), uid, gid);
    if (stat().type() != Type.LINK) {
      call("chmod", path(), permissions);
    }
  }

  /// Sets the times of the last access and change.
  public void setTime(Instant time) throws IOException {
    try (var arena = Arena.ofConfined()) {
      long seconds = time.getEpochSecond();
      long nanos = time.getNano();
      var times = arena.allocateFrom(ValueLayout.JAVA_LONG, seconds, nanos, seconds, nanos);
      call("utimensat", AT_FDCWD, path(), times.address(), 0);
    }
  }

  private static int call(String function, Object... arguments) throws IOException {
    try {
      return Libc.call(function, arguments);
    } catch (SystemCallException e) {
      if (e.errno() == ENOENT || e.errno() == ENOTDIR) {
        throw new NoSuchFileException("no such file or directory");
      }
      throw new IOException(ERRORS.getOrDefault(e.errno(), e.reason()), e);
    }
  }

  @Override
  public void close() throws IOException {
    call("close", descriptor);
  }
}
