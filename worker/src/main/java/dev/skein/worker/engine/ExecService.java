package dev.skein.worker.engine;

import static java.util.Objects.requireNonNullElse;

import com.google.protobuf.Empty;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecInput;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRelayGrpc;
import dev.skein.proto.v1.ExecRun;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskRuntime;
import io.grpc.Channel;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs users' commands in this node's tasks and containers: for its own API, and when the leader
/// invites it. Thread-safe.
final class ExecService extends ExecGrpc.ExecImplBase {
  private static final Logger LOG = LoggerFactory.getLogger(ExecService.class);

  /// Sessions at once. Each has three file descriptors and two waiting threads.
  private static final int SESSIONS_MAX = 128;

  private final NodeContainers containers;
  private final Collection<TaskRuntime> runtimes;
  private final InstantSource clock;
  private final Semaphore room = new Semaphore(SESSIONS_MAX);
  private final HalfClosedConnections halfClosed = new HalfClosedConnections();
  private final Map<String, ProcessSession> sessions = new ConcurrentHashMap<>();

  ExecService(NodeContainers containers, Collection<TaskRuntime> runtimes, InstantSource clock) {
    this.clock = clock;
    this.containers = containers;
    this.runtimes = runtimes;
  }

  @Override
  public void run(ExecRun request, StreamObserver<ExecOutput> caller) {
    BlockingCalls.stream(caller, sink -> execute(request, sink));
  }

  @Override
  public void send(ExecInput input, StreamObserver<Empty> caller) {
    BlockingCalls.perform(caller, () -> deliver(input));
  }

  private void execute(ExecRun run, BlockingCalls.Sink<ExecOutput> sink) throws Exception {
    if (!room.tryAcquire()) {
      throw new IOException("this node runs " + SESSIONS_MAX + " commands already, its limit");
    }
    int code;
    try (var session = open(run)) {
      sessions.put(run.getId(), session);
      announce(
          run,
          "exec_start: " + String.join(" ", run.getConfig().getCmdList()),
          Map.of("execID", run.getId()));
      sink.send(ExecOutput.newBuilder().setStarted(true).build());
      code = session.carry(sink);
    } finally {
      sessions.remove(run.getId());
      room.release();
    }
    announce(run, "exec_die", Map.of("execID", run.getId(), "exitCode", Integer.toString(code)));
    sink.send(ExecOutput.newBuilder().setExitCode(code).build());
  }

  private ProcessSession open(ExecRun run)
      throws IOException, RuntimeRejection, InterruptedException {
    if (run.hasAttach()) {
      return new AttachSession(containers, run);
    }
    if (run.hasCopy()) {
      return new CopySession(containers, runtimes, run.getCopy());
    }
    if (run.getConfig().getPort() != 0) {
      var status = containers.taskStatus(run.getTarget());
      return new CommandSession(
          ForwardedConnection.open(status, run.getConfig().getPort(), halfClosed), false, clock);
    }
    if (!run.getConfig().getImage().isEmpty()) {
      return new DebugSession(containers.runtime(), run, DebugSession.PULL_LIMIT, clock);
    }
    var runtime = TaskRuntime.holding(runtimes, run.getTarget());
    var console = run.getConfig().getConsole();
    var command =
        console == Console.CONSOLE_UNSPECIFIED
            ? runtime.exec(run)
            : runtime.console(run.getTarget(), console);
    return new CommandSession(command, run.getConfig().getTty(), clock);
  }

  private void announce(ExecRun run, String action, Map<String, String> details) {
    if (!run.hasAttach() && !run.hasCopy() && run.getConfig().getPort() == 0) {
      containers
          .byId(run.getTarget())
          .ifPresent(container -> containers.events().publish(container, action, details));
    }
  }

  private void deliver(ExecInput input) throws Exception {
    var session = sessions.get(input.getId());
    if (session == null) {
      throw BlockingCalls.conflict("the command does not run");
    } else if (input.hasSize()) {
      session.resize(input.getSize());
    } else if (input.getStdin().isEmpty()) {
      session.endInput();
    } else {
      session.write(input.getStdin());
    }
  }

  /// Calls the leader and runs the command that it names, which is killed if the call ends. Returns
  /// at once.
  void accept(String invitation, Channel leader) {
    Thread.ofVirtual().name("exec-relay").start(() -> new Relay(leader).serve(invitation));
  }

  /// The node's end of a command that comes through the leader.
  private final class Relay implements BlockingCalls.Sink<ExecOutput> {
    private final BlockingClientCall<ExecOutput, ExecInput> call;

    Relay(Channel leader) {
      call = ExecRelayGrpc.newBlockingV2Stub(leader).serve();
    }

    /// Never stops reading, so that it notices the end of the call.
    void serve(String invitation) {
      var threads = Executors.newVirtualThreadPerTaskExecutor();
      var inOrder = Executors.newSingleThreadExecutor(Thread.ofVirtual().factory());
      try {
        // Without the marker, a leader of release 0.9.0 sends one part of a copy at a time.
        send(ExecOutput.newBuilder().setInvitation(invitation).setKeepsOrder(true).build());
        for (var next = call.read(); next != null; next = call.read()) {
          var input = next;
          var _ = (input.hasStdin() ? inOrder : threads).submit(() -> handle(input));
        }
      } catch (StatusException | InterruptedException e) {
        LOG.debug("a command's call has ended", e);
      } finally {
        call.cancel("the command has ended", null);
        threads.shutdownNow();
        inOrder.shutdownNow();
      }
    }

    private ExecInput handle(ExecInput input) throws InterruptedException {
      try {
        if (input.hasRun()) {
          execute(input.getRun(), this);
        } else {
          deliver(input);
        }
      } catch (Exception e) {
        // Input fails when the command has ended, and its exit code is about to say so.
        if (input.hasRun()) {
          send(
              ExecOutput.newBuilder()
                  .setFailure(
                      requireNonNullElse(BlockingCalls.status(e).getDescription(), "interrupted"))
                  .build());
        }
      }
      if (input.hasStdin()) {
        send(ExecOutput.newBuilder().setTaken(true).build());
      }
      return input;
    }

    @Override
    public synchronized void send(ExecOutput output) throws InterruptedException {
      try {
        if (call.write(output)) {
          return;
        }
      } catch (StatusException | IllegalStateException e) {
        LOG.debug("a command's output can't be sent", e);
      }
      throw new InterruptedException("the leader has ended the call");
    }
  }
}
