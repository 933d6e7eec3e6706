package dev.skein.worker.engine;

import com.google.protobuf.ByteString;
import dev.skein.host.process.Pipe;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.ExecProcess;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/// A session with a command of its own.
final class CommandSession implements ProcessSession {
  /// What a command left in the background may keep its pipes open, and write on. After the
  /// command's end a pipe is waited for this long in all. Waiting for the client does not count.
  private static final long LATE_MILLIS_MAX = 2500;

  /// More than the pipes can hold when the command ends.
  private static final int LATE_BYTES_MAX = 4 << 20;

  private final ExecProcess command;
  private final InstantSource clock;
  private final boolean terminal;
  private volatile boolean ended;

  CommandSession(ExecProcess command, boolean terminal, InstantSource clock) {
    this.clock = clock;
    this.command = command;
    this.terminal = terminal;
  }

  @Override
  public int carry(BlockingCalls.Sink<ExecOutput> sink) throws Exception {
    var copies = new ArrayList<FutureTask<ExecProcess.Output>>();
    try {
      for (var pipe : command.outputs()) {
        var isStdout = copies.isEmpty();
        copies.add(new FutureTask<>(() -> copy(pipe, isStdout, sink)));
        Thread.ofVirtual().name("exec-output").start(copies.getLast());
      }
      var code = command.await();
      ended = true;
      for (var copy : copies) {
        copy.get();
      }
      return code;
    } catch (ExecutionException e) {
      throw new IOException("the command's output broke off", e);
    } finally {
      copies.forEach(copy -> copy.cancel(true));
    }
  }

  private ExecProcess.Output copy(
      ExecProcess.Output pipe, boolean isStdout, BlockingCalls.Sink<ExecOutput> sink)
      throws IOException, InterruptedException {
    var lateMillis = 0L;
    var lateBytes = 0;
    while (lateMillis < LATE_MILLIS_MAX && lateBytes < LATE_BYTES_MAX) {
      var late = ended;
      var before = clock.millis();
      var bytes = pipe.read();
      if (bytes == null) {
        break;
      }
      if (late) {
        // A longer read means that the daemon stood still.
        lateMillis += Math.clamp(clock.millis() - before, 0, Pipe.POLL_MILLIS);
        lateBytes += bytes.size();
      }
      if (!bytes.isEmpty()) {
        var output = ExecOutput.newBuilder();
        sink.send((isStdout ? output.setStdout(bytes) : output.setStderr(bytes)).build());
      }
    }
    return pipe;
  }

  @Override
  public void write(ByteString bytes) throws IOException, InterruptedException {
    command.write(bytes);
  }

  /// A terminal's input ends only when its user has gone.
  @Override
  public void endInput() throws IOException {
    if (terminal) {
      command.kill();
    } else {
      command.endInput();
    }
  }

  @Override
  public void resize(TerminalSize size) throws IOException {
    if (terminal) {
      command.resize(size);
    }
  }

  @Override
  public void close() throws IOException {
    command.close();
  }
}
