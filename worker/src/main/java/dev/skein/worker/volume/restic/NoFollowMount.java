package dev.skein.worker.volume.restic;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.Set;

/// A mount of a directory in which no symbolic link is followed and no device opens. It keeps
/// restic inside a volume when a container swaps a directory for a link. It is attached nowhere,
/// and ends with the daemon.
///
/// @param path the directory itself before Linux 5.14, or without the right to mount
/// @param descriptor negative then
record NoFollowMount(Path path, int descriptor) implements Closeable {
  private static final int SYS_OPEN_TREE = 428;
  private static final int SYS_MOUNT_SETATTR = 442;
  private static final int AT_FDCWD = -100;
  private static final int CLONE_AND_CLOEXEC = 0x1 | 0x80000;
  private static final int AT_EMPTY_PATH = 0x1000;
  private static final long NODEV_AND_NOSYMFOLLOW = 0x4 | 0x200000;

  /// EPERM, EINVAL and ENOSYS.
  private static final Set<Integer> IMPOSSIBLE = Set.of(1, 22, 38);

  static NoFollowMount of(Path directory) throws IOException {
    var tree = -1;
    try (var arena = Arena.ofConfined()) {
      tree = Libc.call("syscall", SYS_OPEN_TREE, AT_FDCWD, directory, CLONE_AND_CLOEXEC);
      var set = arena.allocateFrom(ValueLayout.JAVA_LONG, NODEV_AND_NOSYMFOLLOW, 0, 0, 0);
      Libc.call("syscall", SYS_MOUNT_SETATTR, tree, "", AT_EMPTY_PATH, set, set.byteSize());
      return new NoFollowMount(
          Path.of("/proc/%d/fd/%d".formatted(ProcessHandle.current().pid(), tree)), tree);
    } catch (SystemCallException e) {
      Libc.attempt("close", tree);
      if (!IMPOSSIBLE.contains(e.errno())) {
        throw new IOException("cannot read " + directory + ": " + Libc.describe(e.errno()), e);
      }
      return new NoFollowMount(directory, -1);
    }
  }

  @Override
  public void close() {
    Libc.attempt("close", descriptor);
  }
}
