package dev.skein.node.directory;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/// Finds a directory's daemon: the process that has its lock file open.
public final class DaemonProcess {

  private DaemonProcess() {}

  /// The daemon that uses `dataRoot`; empty if none runs or another user owns it.
  public static Optional<ProcessHandle> of(Path dataRoot) throws IOException {
    var lock = new DaemonFiles(dataRoot).lock();
    if (!Files.exists(lock)) {
      return Optional.empty();
    }
    var real = lock.toRealPath();
    try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      for (var process : processes) {
        if (hasOpen(process, real)) {
          return ProcessHandle.of(Long.parseLong(String.valueOf(process.getFileName())));
        }
      }
    }
    return Optional.empty();
  }

  private static boolean hasOpen(Path process, Path file) {
    try (var descriptors = Files.newDirectoryStream(process.resolve("fd"))) {
      for (var descriptor : descriptors) {
        try {
          if (Files.readSymbolicLink(descriptor).equals(file)) {
            return true;
          }
        } catch (IOException e) {
          // Closed meanwhile.
        }
      }
      return false;
    } catch (IOException | DirectoryIteratorException e) {
      // The process has ended or belongs to another user.
      return false;
    }
  }
}
