package dev.skein.ingress.http;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.balance.ReplicaSession;
import dev.skein.ingress.route.HostHeader;
import dev.skein.ingress.socket.StreamSocket;
import dev.skein.proto.v1.ProxyProtocol;
import dev.skein.proto.v1.SessionAffinity;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelException;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds a replica for an exchange: tries one after another, and holds the request while none
/// answers.
///
/// Only an exchange counts as open on a replica, so a drain never waits for an idle client. Any
/// thread may call the methods of [ReplicaSession].
final class ReplicaDialer implements ReplicaSession {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaDialer.class);
  private static final GatewayCause.At NO_REPLICA =
      new GatewayCause.At(GatewayCause.NO_REPLICA, null);

  /// A replica may choose its site by the name in the handshake, so hosts share no TLS connection.
  private record TlsKey(Replica replica, String host) {}

  final BackendService target;
  private final Exchange exchange;
  private final ClientConnection connection;
  private final HttpLoop loop;
  private final @Nullable String preferredTask;
  private final List<Replica> tried = new ArrayList<>();
  private BackendService.Settings settings;
  private @Nullable Replica replica;
  private @Nullable Upstream link;
  private GatewayCause.At lastFailure = NO_REPLICA;
  private boolean ended;
  private long heldSinceNanos;

  /// The pause before the next round, or 0 unless the request is held.
  private long pauseNanos;

  ReplicaDialer(
      Exchange exchange,
      ClientConnection connection,
      BackendService target,
      @Nullable String preferredTask) {
    this.exchange = exchange;
    this.connection = connection;
    this.loop = connection.loop;
    this.target = target;
    this.settings = target.settings;
    this.preferredTask = preferredTask;
  }

  BackendService.Settings settings() {
    return settings;
  }

  @Nullable String taskId() {
    return replica == null ? null : replica.taskId;
  }

  /// The commit that a task runs, even if the task has left the table during the request.
  @Nullable String commitOf(String taskId) {
    var commit = settings.commits().get(taskId);
    // A pool gets a new task just before the settings do.
    return commit != null ? commit : target.settings.commits().get(taskId);
  }

  /// Ties the cause to the present replica.
  GatewayCause.At blame(GatewayCause cause) {
    return new GatewayCause.At(cause, replica);
  }

  /// Tries the next replica, or waits for one.
  void connect() {
    settings = target.settings;
    long now = loop.now();
    var next =
        tried.size() < TRIES_PER_ROUND_MAX ? settings.pool().acquire(this, now, tried) : null;
    if (next != null) {
      replica = next;
      try {
        link = linkTo(next, now);
        link.serve(exchange);
        return;
      } catch (IOException | ChannelException e) {
        loop.warn("no socket for a connection to " + next, e);
        lastFailure = new GatewayCause.At(GatewayCause.NO_DESCRIPTOR, null);
        leave(false);
      }
    }
    hold(now);
  }

  private Upstream linkTo(Replica next, long now) throws IOException {
    var header = settings.options().getProxyProtocol();
    var links =
        connection.links(
            header != ProxyProtocol.PROXY_PROTOCOL_UNSPECIFIED
                || HopByHopRules.authenticatesConnection(exchange.request));
    boolean secure = settings.route().getHttps();
    Object key = secure ? new TlsKey(next, requestedHost()) : next;
    if (exchange.needsHttp2(settings.route())) {
      var shared = links.withRoom(key, now);
      if (shared == null) {
        shared = new Http2Upstream(loop, open(next, header, true), next, secure);
        links.add(key, shared);
      }
      return shared.newStream();
    }
    var idle = exchange.isTunnel() ? null : links.takeIdle(key, now);
    return idle != null
        ? idle
        : new Http1Upstream(loop, open(next, header, false), next, links, key);
  }

  /// The host that the replica will see, which the route may have replaced.
  private String requestedHost() {
    var header = HostHeader.parse(exchange.request.headers().get(HttpHeaderNames.HOST, ""));
    return header == null ? settings.route().getHost() : header.host();
  }

  private PipelineSocket open(Replica next, ProxyProtocol header, boolean http2)
      throws IOException {
    var socket = new PipelineSocket(loop, StreamSocket.open(next.address.getAddress()), null);
    if (header != ProxyProtocol.PROXY_PROTOCOL_UNSPECIFIED) {
      socket.beginWith(connection.origin.writeHeader(header, Unpooled.buffer()));
    }
    if (settings.route().getHttps()) {
      ReplicaTls.secure(socket, loop, requestedHost(), next.address.getPort(), http2);
    }
    return socket;
  }

  private void hold(long now) {
    if (pauseNanos == 0) {
      pauseNanos = PAUSE_FIRST_NANOS;
      heldSinceNanos = now;
      int held = target.held.incrementAndGet();
      if (held > loop.table.config.tcp().heldPerPortMax()) {
        refuse(new GatewayCause.At(GatewayCause.TOO_MANY_HELD, null));
        return;
      }
      if (held == 1 && settings.pool().isEmpty()) {
        loop.table.listener.waiting(target.serviceId);
      }
    }
    long left = heldSinceNanos + settings.holdNanos() - now;
    if (left <= 0 || target.removed) {
      refuse(settings.pool().isEmpty() ? NO_REPLICA : lastFailure);
      return;
    }
    connection.socket.after(Math.min(pauseNanos, left), this::nextRound);
    pauseNanos = Math.min(pauseNanos * 2, PAUSE_MAX_NANOS);
  }

  private void refuse(GatewayCause.At cause) {
    target.refused.increment();
    exchange.fail(HttpResponseStatus.SERVICE_UNAVAILABLE, cause);
  }

  private void nextRound() {
    if (!ended && link == null) {
      tried.clear();
      connect();
    }
  }

  void connected() {
    endHold();
    settings.pool().succeeded(Objects.requireNonNull(replica));
  }

  /// The replica has begun its answer, this long after the last byte of the request.
  void answered(long tookNanos) {
    settings.pool().answered(Objects.requireNonNull(replica), this, tookNanos, loop.now());
  }

  /// The replica has sent a server error, or no response.
  void answeredWithError() {
    var failed = Objects.requireNonNull(replica);
    if (settings.pool().answeredWithError(failed, this, loop.now())) {
      LOG.warn(
          "task {} of service {} is ejected, because it fails far more often than the others",
          failed.taskId,
          target.serviceId);
    }
  }

  /// Gives up the replica and tries another.
  ///
  /// @param unreachable whether other requests should avoid it too
  void retry(GatewayCause cause, boolean unreachable) {
    lastFailure = blame(cause);
    var failed = Objects.requireNonNull(replica);
    if (unreachable) {
      settings.pool().failed(failed, loop.now());
    }
    target.retries.increment();
    tried.add(failed);
    leave(false);
    connect();
  }

  void end(boolean reusable) {
    ended = true;
    endHold();
    leave(reusable);
  }

  private void endHold() {
    if (pauseNanos > 0) {
      pauseNanos = 0;
      target.held.decrementAndGet();
    }
  }

  private void leave(boolean reusable) {
    if (link != null) {
      link.release(reusable);
      link = null;
    }
    if (replica != null) {
      settings.pool().release(replica, this);
      replica = null;
    }
  }

  @Override
  public @Nullable Predicate<String> preferred() {
    return preferredTask == null ? null : preferredTask::equals;
  }

  @Override
  public @Nullable InetAddress nearby() {
    return settings.route().getPreferLocal() ? loop.table.config.address() : null;
  }

  @Override
  public @Nullable InetAddress affinity() {
    return settings.options().getAffinity() == SessionAffinity.SESSION_AFFINITY_CLIENT
        ? connection.origin.client().getAddress()
        : null;
  }

  @Override
  public void suspect(Replica silent) {
    connection.socket.soon(() -> {
      if (replica == silent && exchange.canRepeat()) {
        exchange.broken(GatewayCause.NODE_LOST);
      }
    });
  }

  /// A request without a response is retried or fails. A stream or a WebSocket waits for the node.
  @Override
  public void lost(Replica down) {
    connection.socket.soon(() -> {
      if (replica == down && !exchange.isStreaming()) {
        exchange.broken(GatewayCause.REMOVED);
      }
    });
  }

  @Override
  public void evict(Replica gone) {
    awaitLastBytes(gone, 1);
  }

  /// A slow client still gets the response of a replica that stopped cleanly.
  private void awaitLastBytes(Replica gone, int turn) {
    connection.socket.after(
        LAST_BYTES_NANOS,
        () -> {
          if (replica != gone) {
            return;
          }
          if (!exchange.client.isWritable() && turn < LAST_BYTES_TURNS_MAX) {
            awaitLastBytes(gone, turn + 1);
          } else {
            exchange.broken(GatewayCause.REMOVED);
          }
        });
  }
}
