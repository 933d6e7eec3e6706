package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.balance.Session;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelException;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// One request and its answer, or after an upgrade the bytes both ways.
///
/// Only an exchange counts as open on a replica, so a drain never waits for an idle client.
/// Confined to its event loop; any thread may call [#evict].
final class HttpExchange implements Session {
  private enum State {
    CONNECTING,
    WAITING,
    INTERIM,
    SWITCHING,
    ANSWERING,
    UPGRADED,
    ENDED
  }

  final HttpRequest request;
  private final HttpRelay relay;
  private final TcpListener listener;
  private final Hold hold;
  private final List<Replica> tried = new ArrayList<>();
  private State state = State.CONNECTING;
  private @Nullable Replica replica;
  private @Nullable HttpLink link;
  private boolean keepClient;
  private boolean keepLink;
  private boolean repeatable;
  private boolean requestSent;
  private boolean clientEnded;

  HttpExchange(HttpRelay relay, HttpRequest request) {
    this.relay = relay;
    this.listener = relay.listener;
    this.request = request;
    hold = new Hold(listener, relay.loop, this::retry);
    keepClient = HttpRules.isHttp11(request) && HttpUtil.isKeepAlive(request);
    repeatable = HttpRules.isRepeatable(request);
    HttpRules.removeHopHeaders(request);
    HttpRules.removeLookalikes(request);
    HttpRules.addClient(request, relay.origin.client().getAddress());
  }

  /// Tries the next replica, or waits for one.
  void connect() {
    state = State.CONNECTING;
    var next =
        tried.size() < Hold.TRIES_PER_ROUND_MAX
            ? listener.pool.acquire(this, relay.loop.nanoTime.getAsLong(), tried)
            : null;
    if (next != null) {
      replica = next;
      try {
        link = HttpLink.to(relay, next);
        link.serve(this);
        return;
      } catch (IOException | ChannelException e) {
        listener.warn("no socket for a connection to " + next, e);
        leaveReplica();
      }
    }
    if (!hold.retryLater()) {
      relay.fail(HttpResponseStatus.SERVICE_UNAVAILABLE);
    }
  }

  private void retry() {
    if (state == State.CONNECTING && link == null) {
      tried.clear();
      connect();
    }
  }

  void connected(HttpLink to) {
    state = State.WAITING;
    hold.end();
    listener.pool.succeeded(Objects.requireNonNull(replica));
    to.channel.send(request);
    if (requestSent) {
      to.channel.send(LastHttpContent.EMPTY_LAST_CONTENT);
    }
    relay.advance();
  }

  /// Handles the failure of the link. Of the requests that were sent, only idempotent ones are
  /// repeated.
  void broken() {
    var failed = Objects.requireNonNull(replica);
    if (state == State.CONNECTING) {
      listener.pool.failed(failed, relay.loop.nanoTime.getAsLong());
    } else if (canRepeat()) {
      // Only once: the request itself may be what ends replicas.
      repeatable = false;
    } else {
      relay.fail(HttpResponseStatus.BAD_GATEWAY);
      return;
    }
    listener.counters.retries.increment();
    tried.add(failed);
    leaveReplica();
    connect();
  }

  private boolean canRepeat() {
    return state == State.WAITING && repeatable && !clientEnded;
  }

  /// Whether the client has got a part of an answer, so that no other can follow.
  boolean hasAnswered() {
    return state != State.CONNECTING && state != State.WAITING;
  }

  /// Passes on as much of the client's input as belongs to this exchange and the replica takes.
  void forward(ArrayDeque<Object> input) {
    if (link == null || state == State.CONNECTING) {
      return;
    }
    var to = link.channel;
    while (!input.isEmpty() && to.isWritable()) {
      var next = input.peek();
      if (next instanceof ChannelInputShutdownEvent) {
        endOfClient(to);
        break;
      }
      if (requestSent && state != State.UPGRADED) {
        break;
      }
      if (next instanceof HttpObject part
          && (state == State.UPGRADED || part.decoderResult().isFailure())) {
        relay.fail(HttpResponseStatus.BAD_REQUEST);
        return;
      }
      requestSent |= next instanceof LastHttpContent;
      to.send(input.remove());
    }
    to.flush();
    to.config().setAutoRead(relay.client.isWritable());
  }

  private void endOfClient(PipelineSocket to) {
    if (!requestSent) {
      relay.fail(HttpResponseStatus.BAD_REQUEST);
    } else if (!clientEnded) {
      clientEnded = true;
      to.shutdownOutput(this::closeIfBothEnded);
    }
  }

  private void closeIfBothEnded() {
    if (link != null && link.channel.isOutputShutdown() && relay.client.isOutputShutdown()) {
      relay.close();
    }
  }

  /// Passes on a part of the answer. Returns false, and leaves it to the caller, when it is
  /// invalid.
  boolean fromReplica(HttpLink from, Object message) {
    if (state == State.UPGRADED) {
      if (message instanceof ByteBuf) {
        relay.client.send(message);
      } else {
        relay.client.shutdownOutput(this::closeIfBothEnded);
      }
      return true;
    }
    if (!(message instanceof HttpObject part)
        || part.decoderResult().isFailure()
        || (part instanceof HttpResponse response && !begin(response))) {
      return false;
    }
    relay.client.send(part);
    if (part instanceof LastHttpContent) {
      answered(from);
    }
    return true;
  }

  private boolean begin(HttpResponse response) {
    boolean switches = response.status().equals(HttpResponseStatus.SWITCHING_PROTOCOLS);
    if (!HttpRules.isValid(response) || (switches && !HttpRules.isUpgrade(request))) {
      return false;
    }
    if (HttpRules.isInterim(response)) {
      state = switches ? State.SWITCHING : State.INTERIM;
      return true;
    }
    state = State.ANSWERING;
    hold.answered();
    boolean endsByClose =
        !HttpRules.hasNoBody(request, response)
            && !HttpUtil.isContentLengthSet(response)
            && !HttpUtil.isTransferEncodingChunked(response);
    // After an early answer, neither side knows whether the rest of the request will come.
    keepClient &= requestSent;
    keepLink = keepClient && !endsByClose && HttpUtil.isKeepAlive(response);
    HttpRules.removeHopHeaders(response);
    response.setProtocolVersion(HttpVersion.HTTP_1_1);
    HttpUtil.setKeepAlive(response, keepClient);
    if (endsByClose && keepClient) {
      HttpUtil.setTransferEncodingChunked(response, true);
    }
    return true;
  }

  private void answered(HttpLink from) {
    if (state == State.INTERIM) {
      state = State.WAITING;
    } else if (state == State.SWITCHING) {
      state = State.UPGRADED;
      relay.client.pipeline().remove(HttpResponseEncoder.class);
      from.channel.pipeline().remove(HttpRequestEncoder.class);
      // Last, because a decoder that is removed passes on the bytes that it still has.
      from.channel.pipeline().remove(HttpResponseDecoder.class);
      relay.client.pipeline().remove(HttpRequestDecoder.class);
    } else if (state == State.ANSWERING) {
      if (keepLink && !clientEnded) {
        link = null;
        from.rest();
      }
      relay.exchanged(keepClient);
    }
  }

  void end() {
    state = State.ENDED;
    hold.end();
    leaveReplica();
  }

  private void leaveReplica() {
    if (link != null) {
      link.close();
      link = null;
    }
    if (replica != null) {
      listener.pool.release(replica, this);
      replica = null;
    }
  }

  @Override
  public @Nullable InetAddress affinity() {
    return listener.affinity(relay.origin.client());
  }

  @Override
  public void suspect(Replica silent) {
    relay.loop.execute(
        () -> {
          if (replica == silent && canRepeat()) {
            broken();
          }
        });
  }

  @Override
  public void evict(Replica gone) {
    awaitLastBytes(gone, 1);
  }

  /// A slow client still gets the answer of a replica that stopped in order.
  private void awaitLastBytes(Replica gone, int turn) {
    Runnable check =
        () -> {
          if (replica != gone) {
            return;
          }
          if (!relay.client.isWritable() && turn < TcpRelay.LAST_BYTES_TURNS_MAX) {
            awaitLastBytes(gone, turn + 1);
          } else {
            broken();
          }
        };
    var _ = relay.loop.io.schedule(check, TcpRelay.LAST_BYTES_NANOS, TimeUnit.NANOSECONDS);
  }
}
