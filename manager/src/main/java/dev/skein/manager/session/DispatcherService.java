package dev.skein.manager.session;

import dev.skein.common.time.Wait;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.session.dispatch.AgentStream;
import dev.skein.manager.session.dispatch.DispatchLoop;
import dev.skein.manager.session.dispatch.MeasurementListener;
import dev.skein.manager.session.dispatch.Takeover;
import dev.skein.manager.session.log.LogBroker;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.ImageNames;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryAuthRequest;
import dev.skein.proto.v1.VolumeNames;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.StoreException;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The agents' RPCs. The leader keeps their sessions; other managers refer them to the leader.
public final class DispatcherService extends DispatcherGrpc.DispatcherImplBase
    implements LeaderRoutine {

  /// Trailer of a refusal: the leader's `host:port`.
  public static final Metadata.Key<String> LEADER =
      Metadata.Key.of("skein-leader", Metadata.ASCII_STRING_MARSHALLER);

  private static final Duration ASK_AGAIN = Duration.ofMillis(20);

  private final String nodeId;
  private final ClusterStore store;
  private final IdSource ids;
  private final InstantSource clock;
  private final Supplier<@Nullable String> leaderAddress;
  private final LogBroker logs;
  private final MeasurementListener measurements;
  private final Supplier<Takeover> takeover;
  private final AtomicLong keys = new AtomicLong();
  private volatile @Nullable DispatchLoop loop;

  /// @param nodeId this manager's node
  /// @param clock must not jump: node failures are judged by it
  /// @param leaderAddress `host:port` of the leader's RPCs; null when unknown or this manager leads
  /// @param logs receives the lines that agents publish
  /// @param measurements receives the resource usage that agents report
  /// @param takeover asked when a leadership begins
  public DispatcherService(
      String nodeId,
      ClusterStore store,
      IdSource ids,
      InstantSource clock,
      Supplier<@Nullable String> leaderAddress,
      LogBroker logs,
      MeasurementListener measurements,
      Supplier<Takeover> takeover) {
    this.nodeId = nodeId;
    this.store = store;
    this.ids = ids;
    this.clock = clock;
    this.leaderAddress = leaderAddress;
    this.logs = logs;
    this.measurements = measurements;
    this.takeover = takeover;
  }

  @Override
  public void begin() {
    var begun = new DispatchLoop(nodeId, store, ids, clock, logs, measurements, takeover.get());
    logs.begin(store, begun::execute, begun::send);
    begun.start();
    loop = begun;
  }

  @Override
  public void end() {
    var ended = loop;
    loop = null;
    if (ended != null) {
      ended.close(notLeading(), trailers());
    }
  }

  /// Sends to a node's agent. Completes with false if it has no session, and perhaps never if this
  /// manager stops leading.
  public CompletableFuture<Boolean> send(String to, DispatcherMessage message) {
    var current = loop;
    return current == null
        ? CompletableFuture.completedFuture(false)
        : CompletableFuture.supplyAsync(() -> current.send(to, message), current::execute);
  }

  /// The progress of the jobs on volumes, by their ids; empty unless this manager leads. Blocks.
  public Map<String, VolumeProgress> volumeProgress() {
    var current = loop;
    return current == null
        ? Map.of()
        : CompletableFuture.supplyAsync(current::volumeProgress, current::execute)
            .completeOnTimeout(Map.of(), 1, TimeUnit.SECONDS)
            .join();
  }

  /// Waits until all connected nodes that serve routes have applied a commit.
  ///
  /// @param index of a commit that changed something
  /// @return the ids of the nodes that have not confirmed it in time
  /// @throws StoreException.NotLeaderException if this manager does not lead
  public List<String> awaitRouting(long index, Duration patience) throws InterruptedException {
    var end = clock.instant().plus(patience);
    var answers = new LinkedBlockingQueue<List<String>>();
    for (var current = loop; current != null; current = loop) {
      var asked = current;
      asked.execute(() -> answers.add(asked.unconfirmedRouting(index)));
      // A loop that closes drops the question.
      var behind = answers.poll(1, TimeUnit.SECONDS);
      if (behind != null && (behind.isEmpty() || !clock.instant().isBefore(end))) {
        return behind;
      }
      Wait.sleep(ASK_AGAIN);
    }
    throw new StoreException.NotLeaderException(null);
  }

  /// Reports the sessions, if this manager leads.
  public void report(Metrics metrics) {
    var current = loop;
    if (current != null) {
      metrics.gauge(
          "skein_dispatcher_sessions",
          "Node sessions connected to this leader.",
          current.sessions());
    }
  }

  private Status notLeading() {
    var leader = leaderAddress.get();
    return leader == null
        ? Status.UNAVAILABLE.withDescription("this manager does not lead, and knows no leader")
        : Status.FAILED_PRECONDITION.withDescription(
            "this manager does not lead; the leader is at " + leader);
  }

  private Metadata trailers() {
    var trailers = new Metadata();
    var leader = leaderAddress.get();
    if (leader != null) {
      trailers.put(LEADER, leader);
    }
    return trailers;
  }

  @Override
  public StreamObserver<AgentMessage> session(StreamObserver<DispatcherMessage> observer) {
    var out = (ServerCallStreamObserver<DispatcherMessage>) observer;
    var current = loop;
    if (current == null) {
      return refuse(out, notLeading(), trailers());
    }
    var caller = Caller.current();
    if (caller.nodeId().isEmpty()) {
      return refuse(
          out,
          Status.UNAUTHENTICATED.withDescription("a session needs a node's certificate"),
          new Metadata());
    }
    var stream = new AgentStream(keys.incrementAndGet(), caller.nodeId(), Caller.SOURCE.get(), out);
    out.disableAutoRequest();
    out.setOnReadyHandler(() -> current.writable(stream));
    out.setOnCancelHandler(() -> current.closed(stream, false));
    var _ =
        store.read().whenComplete((_, failure) -> current.execute(() -> admit(stream, failure)));
    return new Inbound(current, stream);
  }

  /// Reads a hello only after a quorum has confirmed this leader. An old leader would send outdated
  /// orders, and a daemon that has just started can't tell them from new ones.
  private void admit(AgentStream stream, @Nullable Throwable unconfirmed) {
    if (unconfirmed == null) {
      stream.request(1);
    } else {
      stream.fail(notLeading(), trailers());
    }
  }

  /// Receives one agent's messages.
  private static final class Inbound implements StreamObserver<AgentMessage> {
    private final DispatchLoop loop;
    private final AgentStream stream;
    private boolean open;

    private Inbound(DispatchLoop loop, AgentStream stream) {
      this.loop = loop;
      this.stream = stream;
    }

    @Override
    public void onNext(AgentMessage message) {
      if (open) {
        loop.received(stream, message);
      } else if (message.hasHello()) {
        open = true;
        loop.opened(stream, message);
      } else {
        loop.execute(() ->
            stream.fail(
                Status.INVALID_ARGUMENT.withDescription("a session begins with a hello"),
                new Metadata()));
      }
    }

    @Override
    public void onError(Throwable broken) {
      loop.closed(stream, false);
    }

    @Override
    public void onCompleted() {
      loop.closed(stream, true);
    }
  }

  @Override
  public StreamObserver<PublishLogsMessage> publishLogs(
      StreamObserver<PublishLogsResponse> observer) {
    var out = (ServerCallStreamObserver<PublishLogsResponse>) observer;
    if (loop == null) {
      return refuse(out, notLeading(), trailers());
    }
    return logs.publish(Caller.current().nodeId(), out);
  }

  @Override
  public void getRegistryAuth(RegistryAuthRequest request, StreamObserver<RegistryAuth> out) {
    var caller = Caller.current().nodeId();
    answer(out, () -> ServiceImages.authFor(store.state(), caller, request.getTaskId()));
  }

  @Override
  public void findNamedImages(ImageNames request, StreamObserver<ImageNames> out) {
    answer(out, () -> ServiceImages.named(store.state(), request));
  }

  @Override
  public void findVolumeUsers(VolumeNames request, StreamObserver<VolumeUsers> out) {
    var state = store.state();
    var node = state.node(Caller.current().nodeId());
    if (node == null) {
      out.onError(Status.UNAVAILABLE.withDescription("the node is unknown").asException());
    } else {
      answer(out, () -> VolumeReferences.of(state, node, request.getNamesList()));
    }
  }

  private <R> void answer(StreamObserver<R> out, Supplier<R> answer) {
    if (loop == null) {
      out.onError(notLeading().asRuntimeException(trailers()));
    } else {
      out.onNext(answer.get());
      out.onCompleted();
    }
  }

  private static <Q, R> StreamObserver<Q> refuse(
      StreamObserver<R> out, Status status, Metadata trailers) {
    out.onError(status.asRuntimeException(trailers));
    return new StreamObserver<>() {
      @Override
      public void onNext(Q ignored) {}

      @Override
      public void onError(Throwable ignored) {}

      @Override
      public void onCompleted() {}
    };
  }
}
