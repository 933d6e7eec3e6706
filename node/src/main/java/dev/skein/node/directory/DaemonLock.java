package dev.skein.node.directory;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/// Keeps a second daemon out of the directory. The kernel releases the lock when the process ends.
public final class DaemonLock implements AutoCloseable {

  private final FileChannel channel;

  private DaemonLock(FileChannel channel) {
    this.channel = channel;
  }

  /// Takes the lock.
  ///
  /// @throws IOException if another daemon holds the lock
  public static DaemonLock take(Path file) throws IOException {
    FileChannel channel;
    var isReadOnly = false;
    try {
      channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    } catch (FileSystemException e) {
      isReadOnly = "Read-only file system".equals(e.getReason()) && Files.exists(file);
      if (!isReadOnly) {
        throw e;
      }
      // A shared lock still meets that of a daemon that has started before the disk failed.
      channel = FileChannel.open(file, StandardOpenOption.READ);
    }
    try {
      if (channel.tryLock(0, Long.MAX_VALUE, isReadOnly) != null) {
        return new DaemonLock(channel);
      }
    } catch (OverlappingFileLockException e) {
      // Another daemon in this process, as in a test.
    }
    channel.close();
    throw new IOException(
        "another daemon uses "
            + file.getParent()
            + "; stop it, or give this one another --data-root");
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
