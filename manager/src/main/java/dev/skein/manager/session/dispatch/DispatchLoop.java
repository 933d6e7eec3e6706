package dev.skein.manager.session.dispatch;

import dev.skein.common.net.TcpProbe;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.StoreException;
import dev.skein.state.Watch;
import dev.skein.state.WatchEvent;
import io.grpc.Metadata;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The dispatcher of one leadership: the thread that owns the core, the sessions' streams and the
/// listeners.
///
/// The queue is bounded by its contents: [#INBOUND_MAX] messages per session, the core's pending
/// proposals, and one notice of new commits. A new session may cost a complete set of tables, so
/// only one opens in each round, and the heartbeats of the others never wait behind a thousand
/// hellos.
public final class DispatchLoop {

  /// Maximum queued messages per session; further ones wait in the connection.
  private static final int INBOUND_MAX = 16;

  /// Each further message about commits delays the next commits by a millisecond, up to a limit.
  private static final int UNPACED_MESSAGES = 250;

  private static final int PACED_MESSAGES_MAX = 2_000;

  /// Codes of ended sessions that are logged for operators.
  private static final Set<Status.Code> TOLD =
      Set.of(
          Status.Code.INVALID_ARGUMENT,
          Status.Code.PERMISSION_DENIED,
          Status.Code.RESOURCE_EXHAUSTED);

  private static final Logger LOG = LoggerFactory.getLogger(DispatchLoop.class);

  /// The default port of transfers, which firewalls leave open between nodes.
  private static final int PROBED_PORT = 7946;

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  private final InstantSource clock;
  private final ClusterStore store;
  private final DispatchListener listener;
  private final MeasurementListener measurements;
  private final Watch watch;
  private final DispatcherCore core;
  private final LinkedBlockingQueue<Runnable> queue = new LinkedBlockingQueue<>();
  private final AtomicBoolean commitsNoted = new AtomicBoolean();
  private final Map<Long, AgentStream> streams = new ConcurrentHashMap<>();
  private final SequencedMap<AgentStream, AgentHello> hellos = new LinkedHashMap<>();
  private final List<WatchEvent> commits = new ArrayList<>();
  private Instant quietUntil = Instant.EPOCH;
  private final WarningThrottle throttle = new WarningThrottle();
  private final Thread thread;
  private volatile boolean closing;

  public DispatchLoop(
      String nodeId,
      ClusterStore store,
      IdSource ids,
      InstantSource clock,
      DispatchListener listener,
      MeasurementListener measurements,
      Takeover takeover) {
    this.clock = clock;
    this.store = store;
    this.listener = listener;
    this.measurements = measurements;
    watch = store.watch(this::noteCommits);
    core = new DispatcherCore(nodeId, ids, watch.initial(), takeover, clock.instant());
    thread = Thread.ofPlatform().name("dispatcher").unstarted(this::run);
  }

  public void start() {
    thread.start();
  }

  /// Runs a job on the loop's thread; drops it once the loop is closing.
  public void execute(Runnable job) {
    if (!closing) {
      queue.add(job);
    }
  }

  /// Sends to a node's agent; false when the node has no session. Only on the loop's thread.
  public boolean send(String nodeId, DispatcherMessage message) {
    var session = core.sessionOf(nodeId);
    if (session == null) {
      return false;
    }
    perform(List.of(new DispatchEffect.Send(session, message)));
    return true;
  }

  /// As [DispatcherCore#unconfirmedRouting]. Only on the loop's thread.
  public List<String> unconfirmedRouting(long index) {
    return core.unconfirmedRouting(index);
  }

  /// As [DispatcherCore#volumeProgress]. Only on the loop's thread.
  public Map<String, VolumeProgress> volumeProgress() {
    return core.volumeProgress();
  }

  /// The number of open sessions; on any thread.
  public int sessions() {
    return streams.size();
  }

  // ---- From the sessions; on any thread

  public void opened(AgentStream stream, AgentMessage hello) {
    execute(() -> hellos.put(stream, hello.getHello()));
  }

  public void received(AgentStream stream, AgentMessage message) {
    execute(() -> {
      perform(core.received(stream.key, message, clock.instant()));
      stream.request(1);
    });
  }

  public void writable(AgentStream stream) {
    execute(stream::flush);
  }

  public void closed(AgentStream stream, boolean inOrder) {
    execute(() -> {
      var hello = hellos.remove(stream);
      if (inOrder) {
        if (hello != null) {
          // It may tell of a shutdown.
          open(stream, hello);
        }
        stream.complete();
      } else {
        stream.abandon();
      }
      if (streams.remove(stream.key) != null) {
        perform(core.closed(stream.key, inOrder, clock.instant()));
        listener.sessionClosed(stream.nodeId);
      }
    });
  }

  // ---- The loop

  private void open(AgentStream stream, AgentHello hello) {
    if (closing) {
      stream.fail(Status.UNAVAILABLE.withDescription("not leading"), new Metadata());
      return;
    }
    // A daemon that has just started must not get outdated orders.
    tellCommits();
    streams.put(stream.key, stream);
    perform(core.opened(stream.key, stream.nodeId, stream.source, hello, clock.instant()));
    // Each handled message requests one more, so at most this many are in flight.
    stream.request(INBOUND_MAX);
    if (streams.containsKey(stream.key)) {
      listener.sessionOpened(stream.nodeId);
    }
  }

  private void noteCommits() {
    if (commitsNoted.compareAndSet(false, true)) {
      execute(this::readCommits);
    }
  }

  private void readCommits() {
    commitsNoted.set(false);
    for (var event = watch.poll(); event != null; event = watch.poll()) {
      commits.add(event);
    }
    tellCommitsIfDue();
  }

  private void tellCommitsIfDue() {
    if (isDue(commitsDueAt(), clock.instant())) {
      tellCommits();
    }
  }

  private @Nullable Instant commitsDueAt() {
    return commits.isEmpty() ? null : quietUntil;
  }

  /// Tells the nodes of all waiting commits together. Each commit may concern every node, so a
  /// large broadcast is followed by a pause. Otherwise heartbeats would wait behind the messages.
  private void tellCommits() {
    var events = List.copyOf(commits);
    commits.clear();
    if (!closing && !events.isEmpty()) {
      var effects = core.changed(events, clock.instant());
      perform(effects);
      events.forEach(listener::changed);
      var paced = Math.clamp(effects.size() - UNPACED_MESSAGES, 0, PACED_MESSAGES_MAX);
      quietUntil = paced == 0 ? Instant.EPOCH : clock.instant().plusMillis(paced);
    }
  }

  private void run() {
    var batch = new ArrayList<Runnable>();
    try {
      while (!closing) {
        var job = queue.poll(idleNanos(), TimeUnit.NANOSECONDS);
        // Nodes are judged as of this moment, after all that has come by then. The heartbeats that
        // come during a long batch would otherwise count as missed.
        var now = clock.instant();
        if (job != null) {
          batch.add(job);
        }
        queue.drainTo(batch);
        batch.forEach(Runnable::run);
        batch.clear();
        var next = hellos.pollFirstEntry();
        if (next != null) {
          open(next.getKey(), next.getValue());
        }
        tellCommitsIfDue();
        if (isDue(core.wakeAt(), now)) {
          perform(core.tick(now));
        }
        if (isDue(listener.wakeAt(), now)) {
          listener.tick(now);
        }
      }
    } catch (InterruptedException e) {
      // An interrupt ends this thread.
      Thread.currentThread().interrupt();
    } finally {
      closing = true;
      watch.close();
      // Refuse the sessions that were about to open.
      for (var job = queue.poll(); job != null; job = queue.poll()) {
        job.run();
      }
      hellos.forEach(this::open);
    }
  }

  private static boolean isDue(@Nullable Instant at, Instant now) {
    return at != null && !now.isBefore(at);
  }

  private long idleNanos() {
    if (!hellos.isEmpty()) {
      return 0;
    }
    var at = Times.earlier(Times.earlier(core.wakeAt(), listener.wakeAt()), commitsDueAt());
    return at == null
        ? Long.MAX_VALUE
        : TimeUnit.NANOSECONDS.convert(Duration.between(clock.instant(), at));
  }

  private void perform(List<DispatchEffect> effects) {
    for (var effect : effects) {
      switch (effect) {
        case DispatchEffect.Send(var session, var message) -> {
          var stream = streams.get(session);
          if (stream != null && !stream.send(message)) {
            end(
                stream,
                Status.RESOURCE_EXHAUSTED.withDescription(
                    "the agent does not read: %d messages wait for it"
                        .formatted(AgentStream.QUEUE_MAX)));
          }
        }
        case DispatchEffect.End(var session, var code, var reason) -> {
          var stream = streams.remove(session);
          if (stream != null) {
            stream.fail(code.toStatus().withDescription(reason), new Metadata());
            listener.sessionClosed(stream.nodeId);
            if (TOLD.contains(code)) {
              complain(stream.nodeId, "its session was ended: " + reason);
            }
          }
        }
        case DispatchEffect.Warn(var nodeId, var message) -> complain(nodeId, message);
        case DispatchEffect.ProbeHost(var nodeId, var addr) -> probe(nodeId, addr);
        case DispatchEffect.Propose(var proposal, var set) -> propose(proposal, set);
        case DispatchEffect.Measured(var nodeId, var stats) ->
            measurements.measured(nodeId, stats, clock.instant());
        case DispatchEffect.Wanted(var serviceIds) -> measurements.wanted(serviceIds);
      }
    }
  }

  /// Tells a host whose daemon restarts from a host that has died.
  private void probe(String nodeId, String addr) {
    Thread.startVirtualThread(() -> {
      var target = new InetSocketAddress(addr, PROBED_PORT);
      if (TcpProbe.connect(target, PROBE_TIMEOUT).responded()) {
        execute(() -> core.hostAnswered(nodeId, clock.instant()));
      }
    });
  }

  private void complain(String nodeId, String message) {
    var line = throttle.line(nodeId, message, clock.instant());
    if (line != null) {
      LOG.warn("{}", line);
    }
  }

  private void end(AgentStream stream, Status status) {
    streams.remove(stream.key);
    stream.fail(status, new Metadata());
    listener.sessionClosed(stream.nodeId);
    // Deferred: the caller may be iterating over the core's effects.
    execute(() -> perform(core.closed(stream.key, false, clock.instant())));
  }

  private void propose(long proposal, ChangeSet set) {
    // The outcome returns as a job of this loop; the last stage only adds it and cannot fail.
    var _ =
        store
            .propose(set)
            .handle((index, failure) ->
                failure == null ? new ProposalOutcome.Committed(index) : outcome(failure))
            .thenAccept(outcome ->
                execute(() -> perform(core.proposed(proposal, outcome, clock.instant()))));
  }

  private static ProposalOutcome outcome(Throwable failure) {
    var cause = UnaryResponse.unwrapped(failure);
    return switch (cause) {
      case StoreException.ConflictException conflict ->
          new ProposalOutcome.Conflicting(String.valueOf(conflict.getMessage()));
      case StoreException.TooLargeException tooLarge ->
          new ProposalOutcome.TooLarge(String.valueOf(tooLarge.getMessage()));
      default -> new ProposalOutcome.Unavailable(String.valueOf(cause.getMessage()));
    };
  }

  /// Ends every session, then the thread.
  ///
  /// @param status sent to the agents
  public void close(Status status, Metadata trailers) {
    execute(() -> {
      streams.values().forEach(stream -> stream.fail(status, trailers));
      streams.clear();
      listener.ended();
      closing = true;
    });
  }
}
