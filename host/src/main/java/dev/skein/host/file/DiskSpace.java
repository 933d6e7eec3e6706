package dev.skein.host.file;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.FileStore;
import java.nio.file.Path;

/// The room on a file system, as `df` and `df -i` show it. Java itself does not tell of inodes.
public record DiskSpace(Supply bytes, Supply inodes) {
  /// From this share on, a file system is nearly full.
  public static final int NEARLY_FULL_PERCENT = 90;

  private static final long FREE_BYTES_MIN = 64 << 20;
  private static final long FREE_INODES_MIN = 64;

  private static final long RESERVE_MAX = 10L << 30;

  /// Room for `struct statvfs`, whose first fields are 64-bit words.
  private static final int STATVFS_WORDS = 16;

  /// An amount of bytes or inodes.
  ///
  /// @param free without what is reserved for root
  /// @param full whether so little is free that writes fail or are about to
  public record Supply(long used, long free, boolean full) {
    public double percent() {
      return 100.0 * used / Math.max(1.0, (double) used + free);
    }
  }

  /// The bytes that copies leave free for the tasks: a tenth of the disk, or 10 GiB if that is
  /// less.
  public static long reserve(FileStore disk) throws IOException {
    return reserve(disk.getTotalSpace());
  }

  /// The same for a disk of this size.
  public static long reserve(long diskBytes) {
    return Math.min(diskBytes / 10, RESERVE_MAX);
  }

  /// Whether so many further files would leave a tenth of the inodes free.
  public boolean keepsInodes(long count) {
    return inodes.free - count >= inodes.used / 10 + inodes.free / 10;
  }

  /// Measures the file system of a path.
  public static DiskSpace of(Path path) throws SystemCallException {
    try (var arena = Arena.ofConfined()) {
      var answer = arena.allocate(JAVA_LONG, STATVFS_WORDS);
      Libc.call("statvfs", path, answer);
      // f_bsize, f_frsize, f_blocks, f_bfree, f_bavail, f_files, f_ffree
      var words = answer.toArray(JAVA_LONG);
      var freeBytes = words[4] * words[1];
      // A file system that makes inodes on demand counts none.
      var freeInodes = words[5] == 0 ? Long.MAX_VALUE : words[6];
      return new DiskSpace(
          new Supply((words[2] - words[3]) * words[1], freeBytes, freeBytes < FREE_BYTES_MIN),
          new Supply(Math.max(0, words[5] - words[6]), freeInodes, freeInodes < FREE_INODES_MIN));
    }
  }
}
