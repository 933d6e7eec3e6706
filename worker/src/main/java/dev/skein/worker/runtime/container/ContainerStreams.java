package dev.skein.worker.runtime.container;

import dev.skein.containerd.CreateTaskRequest;
import dev.skein.host.process.Pipe;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/// The standard streams of a container while it is created. Close this when the shim has opened
/// them, or never will.
final class ContainerStreams implements Closeable {

  private final List<Pipe> writers = new ArrayList<>();

  /// Starts the [LogRelay]s, and makes a FIFO if the container has a standard input.
  CreateTaskRequest.Builder open(TaskDirectory directory, TaskLog log, ContainerSpec spec)
      throws IOException {
    var stdout = new LogRelay(directory, log, LogStream.STDOUT);
    var stderr = new LogRelay(directory, log, LogStream.STDERR);
    stdout.clear();
    stderr.clear();
    writers.add(stdout.start());
    if (!spec.getTty()) {
      writers.add(stderr.start());
    }
    Files.deleteIfExists(directory.stdin());
    return CreateTaskRequest.newBuilder()
        .setTerminal(spec.getTty())
        .setStdin(spec.getOpenStdin() ? Pipe.makeFifo(directory.stdin()).toString() : "")
        .setStdout(stdout.fifo().toString())
        .setStderr(spec.getTty() ? "" : stderr.fifo().toString());
  }

  /// Lets every user open the streams by names such as `/dev/stdout`. runc gives them to the first
  /// user only, and many entrypoints change to another user. A pipe has no other name, so only
  /// processes that have inherited it can reach it.
  ///
  /// @param pid the container's first process, which has not executed its command yet
  static void share(long pid, ContainerSpec spec) throws IOException {
    // A terminal does have a name, and others must not read what is typed.
    var permissions = PosixFilePermissions.fromString(spec.getTty() ? "rw--w--w-" : "rw-rw-rw-");
    for (var descriptor : spec.getOpenStdin() ? List.of("0", "1", "2") : List.of("1", "2")) {
      Files.setPosixFilePermissions(
          Path.of("/proc", Long.toString(pid), "fd", descriptor), permissions);
    }
  }

  @Override
  public void close() throws IOException {
    for (var writer : writers) {
      writer.close();
    }
  }
}
