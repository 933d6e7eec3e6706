package dev.skein.chaos.command;

import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ProcessStamp;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/// Allows one experiment at a time: a file in the lab's directory names its process.
record ExperimentLock(Path file) implements AutoCloseable {

  private static final String FILE = "running";

  /// Takes the lock for this process.
  ///
  /// @throws FailureException if another live process holds it
  static ExperimentLock take(Path directory) throws IOException {
    Files.createDirectories(directory);
    requireFree(directory);
    var file = directory.resolve(FILE);
    Files.writeString(file, ProcessStamp.of(ProcessHandle.current()));
    return new ExperimentLock(file);
  }

  /// Fails if another live process holds the lock.
  static void requireFree(Path directory) throws IOException {
    var other = holder(directory);
    if (other.isPresent()) {
      throw new FailureException(
          "an experiment runs already (process %d); see: skein chaos status"
              .formatted(other.get()));
    }
  }

  /// The id of the process that runs an experiment, if any.
  static Optional<Long> holder(Path directory) throws IOException {
    return ProcessStamp.read(directory.resolve(FILE)).map(ProcessHandle::pid);
  }

  /// Ends the running experiment, like `^C` in its terminal.
  ///
  /// @return whether there was one
  static boolean interrupt(Path directory, Duration within) throws IOException {
    var process = ProcessStamp.read(directory.resolve(FILE));
    if (process.isEmpty()) {
      return false;
    }
    process.get().destroy();
    // If it goes on, the caller ends its dead-man processes next.
    DevNode.awaitEnd(process.get(), within);
    return true;
  }

  @Override
  public void close() throws IOException {
    Files.deleteIfExists(file);
  }
}
