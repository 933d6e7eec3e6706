package dev.skein.chaos.lab;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;

/// Kernel operations on the disk of an isolated node.
public final class LabDisk {

  /// `EXT4_IOC_SHUTDOWN`, linux/fs/ext4/ext4.h.
  private static final long SHUTDOWN = 0x8004587dL;

  /// `EXT4_GOING_FLAGS_NOLOGFLUSH`: data not yet in the journal is lost.
  private static final int WITHOUT_FLUSH = 2;

  private static final int BLOCK = 4096;

  private LabDisk() {}

  /// Whether a disk is mounted at a directory, even one that has failed. An operation on the file
  /// system of any other directory would hit the host's own disk.
  public static boolean isMounted(Path directory) {
    return Programs.succeeds("mountpoint", "-q", directory.toString());
  }

  /// The used size of a file, without the zeros that were allocated ahead.
  public static long used(RandomAccessFile file) throws IOException {
    var bytes = new byte[(int) file.length()];
    file.seek(0);
    file.readFully(bytes);
    var end = bytes.length;
    while (end > 0 && bytes[end - 1] == 0) {
      end--;
    }
    return end;
  }

  /// Frees the blocks that a file has allocated ahead. The file reads as before, but writing there
  /// needs new blocks. Nothing may write to the file meanwhile.
  public static void giveBack(Path file) throws IOException {
    try (var access = new RandomAccessFile(file.toFile(), "r")) {
      var from = (used(access) + BLOCK - 1) / BLOCK * BLOCK;
      if (from < access.length()) {
        Programs.output(
            "fallocate",
            "--punch-hole",
            "--offset",
            Long.toString(from),
            "--length",
            Long.toString(access.length() - from),
            file.toString());
      }
    }
  }

  /// Fills all free space of a file system with a file on it.
  public static void fill(Path file) throws IOException {
    // Freed blocks are available once the file system's journal is written.
    Programs.output("sync", "-f", String.valueOf(file.getParent()));
    long free;
    // Free space may change meanwhile: repeat until nothing is left.
    while ((free = Files.getFileStore(file.getParent()).getUsableSpace()) > 0) {
      var size = Files.exists(file) ? Files.size(file) : 0;
      if (!Programs.succeeds(
          "fallocate", "-o", Long.toString(size), "-l", Long.toString(free), file.toString())) {
        break;
      }
    }
  }

  /// Makes every read, write and fsync of the directory's ext4 file system fail with an
  /// input/output error, until it is mounted again. Data that was not fsynced is lost.
  public static void fail(Path directory) throws IOException {
    if (!isMounted(directory)) {
      throw new IOException(directory + " is not a disk of its own");
    }
    var descriptor = Libc.call("open", directory, 0);
    try (var arena = Arena.ofConfined()) {
      Libc.call(
          "ioctl", descriptor, SHUTDOWN, arena.allocateFrom(ValueLayout.JAVA_INT, WITHOUT_FLUSH));
    } catch (SystemCallException e) {
      throw new IOException(
          "the file system of %s can't be shut down (%s); this needs root and ext4"
              .formatted(directory, e.reason()),
          e);
    } finally {
      Libc.call("close", descriptor);
    }
  }
}
