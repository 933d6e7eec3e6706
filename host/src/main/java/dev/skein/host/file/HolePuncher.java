package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.nio.file.Path;

/// Frees parts of a file. Works on ext4, xfs, btrfs, tmpfs and overlays of them.

public final class HolePuncher {
  private static final int O_WRONLY_CLOEXEC = 0x1 | 0x80000;
  private static final int FALLOC_KEEP_SIZE_PUNCH_HOLE = 0x1 | 0x2;

  private HolePuncher() {}

  /// Returns the blocks of a range of bytes to the file system. The file's size stays, the range
  /// reads as zeros, and appending writers are not affected.
  public static void punch(Path file, long offset, long bytes) throws SystemCallException {
    var descriptor = Libc.call("open", file, O_WRONLY_CLOEXEC);
    try {
      Libc.call("fallocate", descriptor, FALLOC_KEEP_SIZE_PUNCH_HOLE, offset, bytes);
    } finally {
      Libc.call("close", descriptor);
    }
  }
}
