package dev.skein.worker.agent;

import dev.skein.common.time.Wakeup;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.worker.agent.session.ManagerConnector;
import dev.skein.worker.agent.session.ManagerFinder;
import dev.skein.worker.agent.session.ManagerSession;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps an agent's session with the leader: finds the leader, connects again when the session has
/// ended, and sends heartbeats.
///
/// Heartbeats have their own thread, so no task can make the node look dead. The agent's thread
/// calls the methods that don't say "thread-safe", and runs the listener.
final class SessionKeeper {

  private static final Logger LOG = LoggerFactory.getLogger(SessionKeeper.class);
  private static final Duration PERIOD_UNKNOWN = Duration.ofSeconds(1);

  /// Receives the events of the current session only.
  interface Listener {
    void received(DispatcherMessage message, ManagerSession session);

    /// The session has ended, or the manager did not accept it.
    void ended(Status status);
  }

  private final AgentConfig config;
  private final ManagerConnector connector;
  private final ManagerFinder finder;
  private final Executor agent;
  private final Listener listener;
  private final Thread heart;
  private final Wakeup wakeup = new Wakeup();
  private Instant connectAt;
  private boolean isCopy;
  private volatile @Nullable ManagerSession session;

  /// The latest session in which a manager has spoken. It drops messages once it is over.
  private volatile @Nullable ManagerSession answered;

  /// The time between heartbeats; null until a manager has accepted the session.
  private volatile @Nullable Duration period;

  /// Added to each wait for a manager, as the last leader has asked. Giving up a leader that is
  /// only busy would cost it a new session.
  private volatile Duration slack = Duration.ZERO;

  private volatile boolean closed;

  /// @param remembered the managers that an earlier agent knew; those of `config` come after them
  /// @param agent runs jobs on the agent's thread
  SessionKeeper(
      AgentConfig config,
      ManagerConnector connector,
      List<String> remembered,
      Executor agent,
      Listener listener) {
    this.config = config;
    this.connector = connector;
    this.agent = agent;
    this.listener = listener;
    var addresses = new ArrayList<>(remembered);
    addresses.addAll(config.managers());
    finder = new ManagerFinder(addresses, config.random());
    connectAt = config.clock().instant();
    heart = Thread.ofPlatform().daemon().name("agent-heartbeat").unstarted(this::beat);
  }

  /// Starts the heartbeats' thread. Thread-safe.
  void start() {
    heart.start();
  }

  /// The open session, accepted or not. Thread-safe.
  Optional<ManagerSession> session() {
    return Optional.ofNullable(session);
  }

  /// The known managers, the likeliest leader first. Thread-safe.
  List<Channel> managers() {
    return finder.addresses().stream().map(connector::to).toList();
  }

  /// Whether a manager has accepted the session. Thread-safe.
  boolean isConnected() {
    return period != null;
  }

  /// Sends a message, or drops it unless a manager has answered the hello. A reply to the manager's
  /// first messages may come before [#accepted], because the core takes its events in batches.
  /// Thread-safe.
  void send(AgentMessage message) {
    var open = answered;
    if (open != null) {
      open.send(message);
    }
  }

  /// Returns the time of the next [#connect], or null while a session is open.
  @Nullable Instant connectAt() {
    return session == null ? connectAt : null;
  }

  /// Opens a session with the next manager.
  void connect(AgentMessage hello) {
    var address = finder.next();
    var opened = new SessionEvents();
    var fresh =
        new ManagerSession(
            () -> connector.to(address), config.nanoTime(), opened::message, opened::ended);
    opened.own = fresh;
    session = fresh;
    fresh.open(hello);
  }

  /// The manager has accepted the session, and wants heartbeats at this period.
  void accepted(String sessionId, Duration told) {
    LOG.debug("session {} with {}", sessionId, finder.next());
    finder.accepted();
    isCopy = false;
    period = told;
    wakeup.signal();
  }

  /// Takes the leader's list of managers, the leader first.
  void managersChanged(List<String> addresses) {
    finder.known(addresses);
  }

  /// Forwards one session's events to the agent's thread.
  private final class SessionEvents {
    private @Nullable ManagerSession own;

    private void message(DispatcherMessage message) {
      if (message.hasHeartbeat()) {
        slack = Duration.ofMillis(message.getHeartbeat().getSlackMillis());
      }
      agent.execute(() -> {
        var open = own;
        if (open != null && open == session) {
          answered = open;
          listener.received(message, open);
          open.taken();
        }
      });
    }

    private void ended(Status status, Metadata trailers) {
      agent.execute(() -> {
        if (own == session) {
          disconnected(status, trailers.get(ManagerSession.LEADER));
        }
      });
    }
  }

  /// A status's own text includes the stack trace of its cause.
  static String reason(Status status) {
    var reason = String.valueOf(status.asException().getMessage());
    var cause = status.getCause();
    return cause == null || reason.equals(cause.getMessage()) ? reason : reason + ": " + cause;
  }

  private void disconnected(Status status, @Nullable String leader) {
    if (isConnected()) {
      LOG.info("the session with {} ended: {}", finder.next(), reason(status));
    } else if (status.getCode() == Status.Code.ALREADY_EXISTS && !isCopy) {
      isCopy = true;
      LOG.warn("the leader refuses this node: {}", status.getDescription());
    } else {
      LOG.debug("{} took no session: {}", finder.next(), status);
    }
    session = null;
    period = null;
    if (leader != null) {
      finder.redirected(leader);
    } else if (status.getCode() == Status.Code.RESOURCE_EXHAUSTED) {
      finder.busy();
    } else {
      finder.failed();
    }
    listener.ended(status);
    connectAt = config.clock().instant().plus(finder.pause(slack));
  }

  private void beat() {
    var heartbeat = AgentMessage.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()).build();
    var late = false;
    while (!closed) {
      var open = session;
      var told = period;
      if (open != null) {
        var patience =
            told == null
                ? slack.plus(AgentConfig.ACCEPT_TIMEOUT)
                : slack.plus(told.multipliedBy(AgentConfig.SILENT_PERIODS));
        // If this process was itself stopped or starved, unread messages may be waiting.
        if (!late && open.silentNanos() > patience.toNanos()) {
          open.abort("nothing was heard from the manager for " + patience);
        } else if (told != null) {
          open.send(heartbeat);
        }
      }
      var pause = (told == null ? PERIOD_UNKNOWN : told).toNanos();
      var before = config.nanoTime().getAsLong();
      if (!wakeup.pause(Duration.ofNanos(pause))) {
        return;
      }
      late = config.nanoTime().getAsLong() - before > pause + pause / 2;
    }
  }

  /// Ends the heartbeats' thread and waits for it. Thread-safe.
  void stop() throws InterruptedException {
    closed = true;
    wakeup.signal();
    heart.join();
  }
}
