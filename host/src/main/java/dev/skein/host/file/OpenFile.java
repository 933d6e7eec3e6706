package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;

/// A regular file that is open for reading, with the calls that Java's channels lack. Thread-safe
/// until it is closed.
public final class OpenFile implements Closeable {
  private static final int O_CLOEXEC = 0x80000;
  private static final int O_WRONLY_CREAT = 0x1 | 0x40;
  private static final int SEEK_END = 2;
  private static final int SEEK_DATA = 3;
  private static final int ENXIO = 6;
  private static final int WAIT_AND_WRITE = 1 | 2;
  private static final int WAIT_WRITE_AND_WAIT = 1 | 2 | 4;
  private static final int FICLONERANGE = 0x4020940d;
  private static final int RWF_NOWAIT = 8;
  private static final int FADV_DONTNEED = 4;

  private final int descriptor;

  public OpenFile(Path file) throws SystemCallException {
    descriptor = Libc.call("open", file, O_CLOEXEC);
  }

  /// Fills native memory with the bytes at an offset, and with zeros beyond the file's end.
  public void read(MemorySegment into, long offset) throws SystemCallException {
    var done = 0L;
    for (var count = 1; count > 0 && done < into.byteSize(); done += count) {
      count =
          Libc.call("pread", descriptor, into.asSlice(done), into.byteSize() - done, offset + done);
    }
    into.asSlice(done).fill((byte) 0);
  }

  /// Whether a range is certainly a hole, or beyond the file's end.
  public boolean isHole(long offset, long length) {
    var data = Libc.attemptLong("lseek", descriptor, offset, SEEK_DATA);
    return data == -ENXIO || data >= offset + length;
  }

  /// Whether the byte at an offset can be read without waiting for the disk.
  public boolean isCached(long offset) {
    try (var arena = Arena.ofConfined()) {
      var vector = arena.allocateFrom(ValueLayout.JAVA_LONG, arena.allocate(1).address(), 1);
      return Libc.attempt("preadv2", descriptor, vector, 1, offset, RWF_NOWAIT) >= 0;
    }
  }

  /// Drops a range from the page cache, so that the next read asks the disk. Dirty pages stay.
  public void forget(long offset, long length) {
    var _ = Libc.attempt("posix_fadvise", descriptor, offset, length, FADV_DONTNEED);
  }

  /// Waits for the pages that are on their way to the disk, and hands it the dirty ones.
  public void beginWriteOut() throws SystemCallException {
    Libc.call("sync_file_range", descriptor, 0, 0, WAIT_AND_WRITE);
  }

  /// Hands the dirty pages to the disk, and waits for it. They are clean afterwards, but need not
  /// survive a power cut.
  public void writeOut() throws SystemCallException {
    Libc.call("sync_file_range", descriptor, 0, 0, WAIT_WRITE_AND_WAIT);
  }

  /// Lets another file share a range of this file's blocks, at the same offset. That file is made
  /// if it is missing. Returns false unless the file system has cloned the whole range.
  ///
  /// @param length 0 for all up to the end
  public boolean cloneTo(Path clone, long offset, long length) throws IOException {
    // Given the length 0, ZFS and older XFS report success for a clone that has stopped halfway.
    var bytes = length > 0 ? length : Libc.attemptLong("lseek", descriptor, 0, SEEK_END) - offset;
    var target = Libc.call("open", clone, O_WRONLY_CREAT | O_CLOEXEC, 0600);
    try (var arena = Arena.ofConfined()) {
      var range = arena.allocateFrom(ValueLayout.JAVA_LONG, descriptor, offset, bytes, offset);
      return Libc.attempt("ioctl", target, FICLONERANGE, range) == 0;
    } finally {
      Libc.call("close", target);
    }
  }

  @Override
  public void close() throws SystemCallException {
    Libc.call("close", descriptor);
  }
}
