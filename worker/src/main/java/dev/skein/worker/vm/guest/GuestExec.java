package dev.skein.worker.vm.guest;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Backoff;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.runtime.CommandsForbidden;
import dev.skein.worker.runtime.ExecProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A command that the guest agent runs. The agent has no streams: it takes all input at the start,
/// and gives all output at the end.
final class GuestExec implements ExecProcess {
  static final int INPUT_BYTES_MAX = 1 << 20;
  static final int KILLED = 137;
  private static final Backoff POLL = Backoff.ofMillis(5, 250);
  private static final int POLLS_AFTER_KILL = 20;

  record Outcome(int code, ByteString out, ByteString err) {}

  private final GuestAgent agent;
  private final List<String> command;
  private final List<String> env;
  private final CountDownLatch inputEnded = new CountDownLatch(1);
  private final CountDownLatch killed = new CountDownLatch(1);
  private final FutureTask<Outcome> outcome = new FutureTask<>(this::run);
  private ByteString input = ByteString.EMPTY;
  private volatile @Nullable CommandsForbidden forbidden;

  /// Starts the command when its input has ended.
  ///
  /// @param env all variables as `NAME=value`, or none for those of the agent
  GuestExec(GuestAgent agent, List<String> command, List<String> env) {
    this.agent = agent;
    this.command = command;
    this.env = env;
    Thread.ofVirtual().name("guest-command").start(outcome);
  }

  private Outcome run() throws InterruptedException, IOException {
    try {
      return runInGuest();
    } catch (CommandsForbidden e) {
      forbidden = e;
      return failed(e.getMessage());
    }
  }

  private Outcome runInGuest() throws InterruptedException, IOException {
    inputEnded.await();
    if (killed.getCount() == 0) {
      return failed("the command was cancelled");
    }
    long pid;
    try {
      pid = agent.call("guest-exec", request()).pid();
    } catch (CommandsForbidden e) {
      throw e;
    } catch (IOException e) {
      return failed(e.getMessage());
    }
    for (var pause = POLL.first(); ; pause = POLL.next(pause)) {
      if (killed.await(pause.toMillis(), TimeUnit.MILLISECONDS)) {
        end(pid);
        return new Outcome(KILLED, ByteString.EMPTY, ByteString.EMPTY);
      }
      var status = status(pid);
      if (status.exited()) {
        var code = status.signal() == 0 ? status.exitcode() : 128 + status.signal();
        return new Outcome(code, decoded(status.out()), decoded(status.err()));
      }
    }
  }

  private static Outcome failed(@Nullable String reason) {
    return new Outcome(126, ByteString.EMPTY, ByteString.copyFromUtf8(reason + "\n"));
  }

  private synchronized Map<String, Object> request() throws IOException {
    if (input.size() > INPUT_BYTES_MAX) {
      throw new IOException("the command's input exceeds 1 MiB, the limit in a virtual machine");
    }
    var request = new HashMap<String, Object>();
    request.put("path", command.getFirst());
    request.put("arg", command.subList(1, command.size()));
    request.put("capture-output", true);
    if (!env.isEmpty()) {
      request.put("env", env);
    }
    if (!input.isEmpty()) {
      request.put("input-data", Base64.getEncoder().encodeToString(input.toByteArray()));
    }
    return request;
  }

  private GuestAgent.Result status(long pid) throws IOException, InterruptedException {
    return agent.call("guest-exec-status", Map.of("pid", pid));
  }

  /// The agent can't kill, and remembers each process until it has reported its end.
  private void end(long pid) throws IOException, InterruptedException {
    if (status(pid).exited()) {
      return;
    }
    var kill = Map.of("path", "/bin/sh", "arg", List.of("-c", "kill -9 " + pid));
    for (var each : List.of(agent.call("guest-exec", kill).pid(), pid)) {
      for (var polls = 0; polls < POLLS_AFTER_KILL && !status(each).exited(); polls++) {
        var _ = new CountDownLatch(1).await(POLL.max().toMillis(), TimeUnit.MILLISECONDS);
      }
    }
  }

  private static ByteString decoded(@Nullable String text) throws IOException {
    try {
      return ByteString.copyFrom(Base64.getDecoder().decode(text == null ? "" : text));
    } catch (IllegalArgumentException e) {
      throw new IOException("the guest agent's answer is invalid", e);
    }
  }

  /// Returns the command's outcome, or null if the command has not ended in time.
  ///
  /// @throws CommandsForbidden if the agent runs no commands
  @Nullable Outcome outcome(Duration timeout) throws IOException, InterruptedException {
    try {
      var ended = outcome.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
      if (forbidden != null) {
        throw forbidden;
      }
      return ended;
    } catch (TimeoutException e) {
      return null;
    } catch (ExecutionException e) {
      return outcome();
    }
  }

  private Outcome outcome() throws IOException, InterruptedException {
    try {
      return outcome.get();
    } catch (ExecutionException e) {
      throw new IOException(outcome.exceptionNow().getMessage(), e);
    }
  }

  @Override
  public List<Output> outputs() {
    return List.of(output(Outcome::out), output(Outcome::err));
  }

  /// Returns the output in pieces that each fit into a message.
  private Output output(Function<Outcome, ByteString> stream) {
    var sent = new AtomicInteger();
    return () -> {
      var all = stream.apply(outcome());
      var from = sent.getAndSet(Math.min(all.size(), sent.get() + (32 << 10)));
      return from == all.size() ? null : all.substring(from, sent.get());
    };
  }

  @Override
  public synchronized void write(ByteString bytes) {
    if (inputEnded.getCount() > 0) {
      input = input.concat(bytes);
    }
    if (input.size() > INPUT_BYTES_MAX) {
      endInput();
    }
  }

  @Override
  public void endInput() {
    inputEnded.countDown();
  }

  @Override
  public void resize(TerminalSize size) {}

  @Override
  public int await() throws IOException, InterruptedException {
    return outcome().code();
  }

  @Override
  public void kill() {
    killed.countDown();
    endInput();
  }

  @Override
  public void close() {
    kill();
  }
}
