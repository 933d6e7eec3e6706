package dev.skein.worker.runtime.container;

import dev.skein.host.cgroup.ProcessTree;
import dev.skein.host.process.DaemonPriority;
import dev.skein.host.process.Pipe;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.runtime.log.TaskLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The process that copies one output stream of a container from a FIFO to its log: `relay.sh`.
///
/// containerd's shim could write the log itself, but it stops for good at its first error, and the
/// container then blocks. The relay drops output instead. It needs no daemon, because a full disk
/// also stops a manager. The daemon only replaces a relay that was killed. Thread-safe.
final class LogRelay {

  private static final Logger LOG = LoggerFactory.getLogger(LogRelay.class);
  private static final String SCRIPT = script();
  private static final String MARK = "SKEIN_RELAY";
  private static final Duration RETRY = Duration.ofSeconds(1);

  /// A relay that still runs this long after its container is stuck on the disk.
  private static final Duration END_LIMIT = Duration.ofSeconds(10);

  private static final String ENDED = "ended";
  private static final Pattern RUNS = Pattern.compile("runs +(\\d{1,9}) +(\\d{1,18})\n");
  private static final int RECORD_BYTES_MAX = 64;

  private final TaskDirectory directory;
  private final TaskLog log;
  private final LogStream stream;
  private final Path fifo;

  /// `runs PID START`; the relay overwrites its beginning with [#ENDED].
  private final Path record;

  private final CountDownLatch ended = new CountDownLatch(1);

  LogRelay(TaskDirectory directory, TaskLog log, LogStream stream) {
    this.directory = directory;
    this.log = log;
    this.stream = stream;
    fifo = directory.path().resolve(stream.fileName() + ".fifo");
    record = directory.path().resolve(stream.fileName() + ".relay");
  }

  private static String script() {
    try (var source = Objects.requireNonNull(LogRelay.class.getResourceAsStream("relay.sh"))) {
      return new String(source.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Where the shim is to write.
  Path fifo() {
    return fifo;
  }

  /// False for a terminal's standard error, and for a container that an older version started.
  boolean exists() {
    return Files.exists(fifo);
  }

  /// Forgets the relay of a container's earlier run.
  void clear() throws IOException {
    Files.deleteIfExists(fifo);
    Files.deleteIfExists(record);
  }

  /// Starts the relay. It ends when the FIFO has no writer, so keep the result open until the shim
  /// has opened the FIFO.
  Pipe start() throws IOException {
    var writer = Pipe.to(exists() ? fifo : Pipe.makeFifo(fifo));
    try {
      var id = launch();
      // In place and always of one length, so that it also works on a full disk.
      Files.writeString(
          record, "runs %9d %18d\n".formatted(id.pid(), id.startTicks()), StandardOpenOption.WRITE);
      return writer;
    } catch (IOException e) {
      writer.close();
      throw e;
    }
  }

  private ProcessId launch() throws IOException {
    var file = directory.log().resolve(stream.fileName());
    // The script travels in the environment, to keep process lists readable.
    var builder =
        new ProcessBuilder("setsid", "/bin/sh", "-c", "eval \"$SCRIPT\"", "skein-log-relay")
            .directory(Path.of("/").toFile())
            .redirectInput(fifo.toFile())
            .redirectErrorStream(true);
    builder
        .command()
        .addAll(List.of(file.toString(), record.toString(), log.lossFile().toString()));
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().put("SCRIPT", SCRIPT);
    builder.environment().put(MARK, fifo.toString());
    try (var reader = DaemonPriority.start(builder).inputReader()) {
      var line = Objects.requireNonNullElse(reader.readLine(), "no answer");
      var process =
          line.matches("\\d{1,9}") ? ProcFs.stat(Long.parseLong(line)).orElse(null) : null;
      if (process == null) {
        throw new IOException("cannot start the process that writes " + file + ": " + line);
      }
      return process.id();
    }
  }

  /// Replaces the relay whenever it is killed, until its stream has ended.
  void watch(RuntimeDependencies services) {
    try {
      var runs = RUNS.matcher(read());
      if (runs.matches()) {
        var id = new ProcessId(Long.parseLong(runs.group(1)), Long.parseLong(runs.group(2)));
        services.watcher().watch(id, () -> gone(services));
        return;
      }
    } catch (IOException e) {
      LOG.warn("cannot watch the log relay of task {}: {}", directory.id(), e.getMessage());
    }
    Thread.ofVirtual().name("log-relay").start(() -> gone(services));
  }

  private void gone(RuntimeDependencies services) {
    while (!services.closed().get()) {
      try {
        if (!exists() || read().startsWith(ENDED)) {
          break;
        }
        LOG.warn("the log relay of task {} is gone and is started again", directory.id());
        // Two readers would mix up the output.
        new ProcessTree(MARK + "=" + fifo, null).kill();
        start().close();
        // Not at once, in case each relay dies at its start.
        LockSupport.parkNanos(RETRY.toNanos());
        watch(services);
        return;
      } catch (IOException e) {
        LOG.warn("task {} has no log relay: {}", directory.id(), e.getMessage());
        LockSupport.parkNanos(RETRY.toNanos());
      }
    }
    ended.countDown();
  }

  private String read() throws IOException {
    try (var in = Files.newInputStream(record)) {
      return new String(in.readNBytes(RECORD_BYTES_MAX), StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException e) {
      return "";
    }
  }

  /// Waits until all output is in the log. Call it after [#watch], when the shim is gone.
  void awaitEnd() {
    try {
      if (!ended.await(END_LIMIT.toMillis(), TimeUnit.MILLISECONDS)) {
        LOG.warn("the end of the output of task {} is not in its log yet", directory.id());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
