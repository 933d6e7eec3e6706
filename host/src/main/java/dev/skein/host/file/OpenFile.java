package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;

/// A regular file that is open for reading, with the calls that Java's channels lack. Thread-safe
/// until it is closed.
public final class OpenFile implements Closeable {
  private static final int O_CLOEXEC = 0x80000;
  private static final int O_WRONLY_CREAT_EXCL = 0x1 | 0x40 | 0x80;
  private static final int SEEK_DATA = 3;
  private static final int ENXIO = 6;
  private static final int WAIT_WRITE_AND_WAIT = 1 | 2 | 4;
  private static final int FICLONE = 0x40049409;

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

  /// Hands the dirty pages to the disk, and waits for it. They are clean afterwards, but need not
  /// survive a power cut.
  public void writeOut() throws SystemCallException {
    Libc.call("sync_file_range", descriptor, 0, 0, WAIT_WRITE_AND_WAIT);
  }

  /// Makes a new file that shares this file's blocks. Returns false if the file system can't.
  public boolean cloneTo(Path clone) throws IOException {
    var target = Libc.call("open", clone, O_WRONLY_CREAT_EXCL | O_CLOEXEC, 0600);
    var isCloned = Libc.attempt("ioctl", target, FICLONE, descriptor) == 0;
    Libc.call("close", target);
    if (!isCloned) {
      Files.delete(clone);
    }
    return isCloned;
  }

  @Override
  public void close() throws SystemCallException {
    Libc.call("close", descriptor);
  }
}
