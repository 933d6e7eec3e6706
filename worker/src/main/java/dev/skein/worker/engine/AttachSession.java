package dev.skein.worker.engine;

import com.google.protobuf.ByteString;
import dev.skein.host.process.Pipe;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.runtime.log.RawLogReader;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/// A session with a container's main process. The output comes from its log, so the container never
/// waits for a client or for the daemon. `docker run` attaches first and starts the container then.
final class AttachSession implements ProcessSession {
  private final ContainerAccess access;
  private final ContainerInfo container;
  private final ExecRun run;
  private final Map<LogStream, Long> offsets;
  private final ContainerEvents.Subscription subscription;

  /// Counts down when the container has started, or will not.
  private final CountDownLatch decided = new CountDownLatch(1);

  private volatile @Nullable RawLogReader output;
  private volatile @Nullable Pipe input;
  private volatile @Nullable IOException failure;
  private volatile boolean detached;

  AttachSession(NodeContainers containers, ExecRun run) throws InterruptedException {
    this.run = run;
    var id = run.getTarget();
    access = containers.runtime().access();
    var awaitsTask = run.getAttach().getBeforeStart();
    container = awaitsTask ? ofPreparedTask(run) : containers.find(id);
    offsets = run.getAttach().getLogs() ? Map.of() : access.outputEnds(id);
    subscription = containers.events().subscribe(id, this::happened);
    var mayStart =
        awaitsTask
            ? access.find(id).isEmpty()
            : ContainerAccess.isOneOff(id)
                && containers.byId(id).filter(now -> !now.getState().getRunning()).isPresent();
    if (!mayStart || !run.getAttach().getStream()) {
      decide(access.find(id).isPresent());
    }
  }

  /// A task has no container before it starts.
  private static ContainerInfo ofPreparedTask(ExecRun run) {
    var container = ContainerInfo.newBuilder().setId(run.getTarget());
    container.getConfigBuilder().setStdinOnce(true).setTty(run.getConfig().getTty());
    return container.build();
  }

  private void happened(Event event) {
    if (Set.of("start", "die", "destroy").contains(event.getAction())) {
      decide(event.getAction().equals("start"));
    }
  }

  /// Opens the streams on the starting thread, before a short-lived container can be removed.
  private synchronized void decide(boolean started) {
    try {
      if (started && decided.getCount() > 0) {
        output = access.output(container.getId(), offsets);
        input = run.getConfig().getAttachStdin() ? access.input(container.getId()) : null;
      }
    } catch (IOException e) {
      failure = e;
    }
    decided.countDown();
  }

  @Override
  public int carry(BlockingCalls.Sink<ExecOutput> sink) throws IOException, InterruptedException {
    decided.await();
    if (failure != null) {
      throw failure;
    }
    var reader = output;
    while (reader != null
        && !detached
        && reader.next(run.getAttach().getStream())
            instanceof RawLogReader.Chunk(var stream, var bytes)) {
      if (!bytes.isEmpty()) {
        var chunk = ExecOutput.newBuilder();
        sink.send(
            (stream == LogStream.STDOUT ? chunk.setStdout(bytes) : chunk.setStderr(bytes)).build());
      }
    }
    return 0;
  }

  @Override
  public void write(ByteString bytes) throws IOException, InterruptedException {
    decided.await();
    if (input != null) {
      input.write(bytes);
    }
  }

  /// As in Docker, the container's input ends only with `StdinOnce` and no terminal. Otherwise the
  /// client detaches.
  @Override
  public void endInput() throws IOException, InterruptedException {
    decided.await();
    if (!container.getConfig().getStdinOnce() || container.getConfig().getTty()) {
      detached = true;
    } else if (input != null) {
      access.releaseInput(container.getId());
      input.close();
    }
  }

  @Override
  public void resize(TerminalSize size) throws IOException {
    access.resize(container.getId(), size);
  }

  @Override
  public void close() throws IOException {
    decide(false);
    try (var _ = output;
        var _ = input) {
      subscription.close();
    }
  }
}
