package dev.skein.worker.engine;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.local.Calls;
import dev.skein.worker.runtime.UserCommand;
import dev.skein.worker.runtime.os.Pipe;
import java.io.IOException;
import java.util.ArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/// A session with a command of its own.
final class CommandSession implements Session {
  private final UserCommand command;
  private final boolean terminal;
  private volatile boolean ended;

  CommandSession(UserCommand command, boolean terminal) {
    this.command = command;
    this.terminal = terminal;
  }

  @Override
  public int carry(Calls.Sink<ExecOutput> sink) throws Exception {
    var copies = new ArrayList<FutureTask<Pipe>>();
    try {
      for (var pipe : command.stdio().outputs()) {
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

  private Pipe copy(Pipe pipe, boolean isStdout, Calls.Sink<ExecOutput> sink)
      throws IOException, InterruptedException {
    while (true) {
      // What the command left in the background may keep the pipe open: then silence ends it.
      var afterEnd = ended;
      var bytes = pipe.read();
      if (bytes == null || (bytes.isEmpty() && afterEnd)) {
        return pipe;
      }
      if (!bytes.isEmpty()) {
        var output = ExecOutput.newBuilder();
        sink.send((isStdout ? output.setStdout(bytes) : output.setStderr(bytes)).build());
      }
    }
  }

  @Override
  public void write(ByteString bytes) throws IOException, InterruptedException {
    command.stdio().input().write(bytes);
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
