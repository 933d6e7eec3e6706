package dev.skein.ingress.http;

import static java.util.Objects.requireNonNull;

import dev.skein.ingress.route.AuthCheck;
import dev.skein.ingress.route.ErrorPages;
import dev.skein.ingress.route.HeaderNames;
import dev.skein.ingress.route.RequestDecision;
import dev.skein.ingress.route.RoutedRequest;
import dev.skein.proto.v1.Route;
import io.netty.buffer.ByteBuf;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.ReferenceCountUtil;
import org.jspecify.annotations.Nullable;

/// One request and its answer, or after an upgrade the bytes both ways.
///
/// The client is read only while none of its input waits, and a replica only while the client takes
/// bytes. [ReplicaDialer] finds the replica, [ExchangeTimeouts] has the time limits, and
/// [ExchangeAccounting] counts and logs.
final class Exchange {
  private enum State {
    CONNECTING,
    WAITING,
    INTERIM,
    SWITCHING,
    ANSWERING,
    UPGRADED,
    ENDED
  }

  /// `CONNECT` stands for TLS that is passed through; no client may send that method.
  final HttpRequest request;

  final Downstream client;
  private final ClientConnection connection;
  private final HttpLoop loop;
  private final long arrivedNanos;
  private State state = State.CONNECTING;
  private @Nullable RoutedRequest<BackendService> visit;
  private @Nullable AuthCall auth;
  private @Nullable ReplicaDialer dispatch;

  /// Null until it is connected.
  private @Nullable Upstream link;

  private @Nullable GzipBody gzip;
  private GatewayCause.@Nullable At failure;
  private boolean hasDescriptor = true;
  private boolean repeatable;
  private boolean reusable;
  private boolean requestRead;
  private boolean clientEnded;
  private long movedNanos;
  private long bytesIn;
  private long bytesOut;
  private int status;

  Exchange(ClientConnection connection, Downstream client, HttpRequest request) {
    this.connection = connection;
    this.loop = connection.loop;
    this.client = client;
    this.request = request;
    arrivedNanos = loop.now();
  }

  /// @param descriptor whether the quota has room for a connection to a replica
  void start(boolean descriptor) {
    hasDescriptor = descriptor;
    repeatable = HopByHopRules.isRepeatable(request);
    HopByHopRules.removeHopHeaders(request);
    HopByHopRules.removeLookalikes(request);
    var port = connection.port();
    if (port == null) {
      decided(loop.table.router.decide(request, connection.client, arrivedNanos));
    } else {
      HopByHopRules.addClient(request, connection.origin.client().getAddress());
      sendTo(port);
    }
  }

  /// Starts the proxy's own request to an authenticator.
  void ask(BackendService target, boolean descriptor) {
    hasDescriptor = descriptor;
    repeatable = true;
    sendTo(target);
  }

  /// Whether the answer is the proxy's own, for want of one from a replica.
  boolean hasFailed() {
    return failure != null && failure.cause() != GatewayCause.REPLICA;
  }

  void decided(RequestDecision<BackendService> decision) {
    switch (decision) {
      case RequestDecision.Later<BackendService> later -> {
        visit = later.visit();
        var _ = later.decision().thenAcceptAsync(this::decided, connection.socket::soon);
      }
      case AuthCheck<BackendService> check -> {
        visit = check.visit();
        if (state != State.ENDED) {
          auth = new AuthCall(connection, this, check);
          auth.start(hasDescriptor);
        }
      }
      case RequestDecision.Forward<BackendService> forward -> {
        visit = forward.visit();
        if (state != State.ENDED) {
          sendTo(forward.visit().target());
        }
      }
      case RequestDecision.Answer<BackendService> answer -> {
        visit = answer.visit();
        ExchangeAccounting.countRefusal(loop, answer);
        var cause = ExchangeAccounting.causeOf(answer, auth != null);
        if (cause != null) {
          failure = cause;
        }
        answerItself(answer.status(), answer.response());
      }
    }
  }

  void sendTo(BackendService target) {
    ExchangeAccounting.countStart(target, isTunnel());
    if (!(client instanceof AuthCall)) {
      connection.allowPause(target.settings.pauseNanos());
    }
    dispatch =
        new ReplicaDialer(this, connection, target, visit == null ? null : visit.preferredTask());
    if (hasDescriptor) {
      dispatch.connect();
    } else {
      fail(
          HttpResponseStatus.SERVICE_UNAVAILABLE,
          new GatewayCause.At(GatewayCause.NO_DESCRIPTOR, null));
    }
  }

  boolean isTunnel() {
    return request.method().equals(HttpMethod.CONNECT);
  }

  boolean needsHttp2(Route route) {
    // A port has no say, so it changes the protocol of no HTTP/1.1 client.
    boolean grpc =
        (visit != null || !(client instanceof Http1Client)) && ErrorPages.isGrpc(request);
    return (grpc || route.getH2C()) && !isTunnel() && !HopByHopRules.isUpgrade(request);
  }

  /// Whether the client's input is past this request.
  boolean isRequestRead() {
    return requestRead;
  }

  /// Whether a replica has the request's head, and has not begun to answer.
  boolean awaitsAnswer() {
    return state == State.WAITING;
  }

  /// Whether the response has begun, or the connection carries another protocol.
  boolean isStreaming() {
    return state == State.ANSWERING || state == State.UPGRADED;
  }

  /// Whether the client has sent bytes after the request's head.
  boolean hasSentBytes() {
    return bytesIn > 0;
  }

  void connected(Upstream to) {
    link = to;
    movedNanos = loop.now();
    requireNonNull(dispatch).connected();
    if (isTunnel()) {
      state = State.UPGRADED;
    } else {
      state = State.WAITING;
      to.begin(request, !HopByHopRules.hasBody(request));
      if (requestRead && to.equals(link)) {
        to.send(LastHttpContent.EMPTY_LAST_CONTENT);
      }
    }
    advance();
  }

  /// Passes on as much of the client's input as belongs to this exchange and the replica takes.
  void advance() {
    var input = client.input();
    while (link != null && !input.isEmpty() && link.isWritable()) {
      var next = input.peek();
      if (next instanceof ChannelInputShutdownEvent) {
        endOfClient();
        break;
      }
      if (requestRead && state != State.UPGRADED) {
        break;
      }
      if (next instanceof HttpObject part
          && (state == State.UPGRADED || part.decoderResult().isFailure())) {
        fail(HttpResponseStatus.BAD_REQUEST);
        return;
      }
      bytesIn += size(next);
      long max = requireNonNull(dispatch).settings().route().getMaxBodyBytes();
      if (max > 0 && bytesIn > max && state != State.UPGRADED) {
        dispatch.target.refused.increment();
        fail(HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE);
        return;
      }
      movedNanos = loop.now();
      if (next instanceof LastHttpContent last) {
        requestRead = true;
        removeForged(last.trailingHeaders());
      }
      link.send(input.remove());
    }
    if (link != null) {
      link.pace(client.isWritable());
    }
    client.pace(input.isEmpty());
  }

  private void removeForged(HttpHeaders trailers) {
    if (trailers.isEmpty()) {
      return;
    }
    HeaderNames.removeIf(trailers, HeaderNames::isForwarded);
    if (visit != null) {
      loop.table.router.removeForgedTrailers(visit, trailers);
    }
  }

  /// Passes the end on: only the replica knows whether such a client has given up.
  private void endOfClient() {
    if (!requestRead && state != State.UPGRADED) {
      fail(HttpResponseStatus.BAD_REQUEST);
    } else if (!(link instanceof Http1Upstream direct)) {
      client.abort(false);
    } else if (!clientEnded) {
      clientEnded = true;
      direct.socket.shutdownOutput(this::closeIfBothEnded);
    }
  }

  private void closeIfBothEnded() {
    if (link instanceof Http1Upstream direct
        && direct.socket.isOutputShutdown()
        && connection.socket.isOutputShutdown()) {
      connection.socket.closeNow();
    }
  }

  /// Passes on the head of an answer.
  ///
  /// @param last whether it is known to have neither a body nor trailers
  void answer(HttpResponse response, boolean last) {
    boolean switches = response.status().equals(HttpResponseStatus.SWITCHING_PROTOCOLS);
    if (state != State.WAITING
        || !HopByHopRules.isValid(response)
        || (switches && !HopByHopRules.isUpgrade(request))) {
      broken(GatewayCause.MALFORMED);
      return;
    }
    var used = requireNonNull(dispatch);
    if (switches || !HopByHopRules.isInterim(response)) {
      status = response.status().code();
      if (status >= 502 && status <= 504) {
        failure = used.blame(GatewayCause.REPLICA);
      }
      ExchangeAccounting.countAnswer(loop, used.target, status, failure);
      used.target.latency.addNanos(loop.now() - arrivedNanos);
      if (status >= 500 || (last && ErrorPages.isGrpcServerError(response))) {
        used.answeredWithError();
      } else {
        used.answered(loop.now() - movedNanos);
      }
      if (switches && visit != null) {
        visit.setHeaders(response, false);
      }
    }
    if (HopByHopRules.isInterim(response)) {
      state = switches ? State.SWITCHING : State.INTERIM;
      client.interim(response);
      return;
    }
    state = State.ANSWERING;
    // After an early answer, neither side knows whether the rest of the request will come.
    reusable = requestRead && HopByHopRules.leavesLinkClean(request, response);
    HopByHopRules.removeHopHeaders(response);
    if (visit != null) {
      visit.answering(response, requireNonNull(used.taskId()));
    }
    if (visit != null && !last && visit.route().getCompress()) {
      gzip = GzipBody.begin(loop, request, response);
    }
    client.begin(response, last || HopByHopRules.hasNoBody(request, response));
  }

  /// Passes on and releases a part of the answer's body, or bytes after an upgrade.
  void answerPart(Object part) {
    movedNanos = loop.now();
    if (state == (part instanceof ByteBuf ? State.UPGRADED : State.ANSWERING)) {
      var sent = gzip == null ? part : gzip.compress((HttpContent) part);
      bytesOut += size(sent);
      client.send(sent);
      if (part instanceof LastHttpContent && state == State.ANSWERING) {
        end(reusable && !clientEnded);
        client.answered();
      }
      return;
    }
    ReferenceCountUtil.release(part);
    if (state == State.INTERIM) {
      state = State.WAITING;
    } else if (state == State.SWITCHING
        && link instanceof Http1Upstream from
        && client instanceof Http1Client to) {
      state = State.UPGRADED;
      // Decoders last, because one that is removed passes on the bytes that it still has.
      connection.socket.pipeline().remove(HttpResponseEncoder.class);
      from.socket.pipeline().remove(HttpRequestEncoder.class);
      from.socket.pipeline().remove(HttpResponseDecoder.class);
      to.removeDecoder();
    } else {
      broken(GatewayCause.MALFORMED);
    }
  }

  /// The replica will send no more.
  void endOfReplica() {
    if (state == State.UPGRADED) {
      connection.socket.shutdownOutput(this::closeIfBothEnded);
    } else {
      broken(GatewayCause.CLOSED);
    }
  }

  /// Handles the failure of the link. Of the requests that were sent, only idempotent ones are
  /// repeated.
  void broken(GatewayCause cause) {
    if (state == State.CONNECTING) {
      requireNonNull(dispatch).retry(cause, true);
    } else if (canRepeat()) {
      // Only once: the request itself may be what ends replicas.
      repeatable = false;
      repeat(cause);
    } else {
      fail(HttpResponseStatus.BAD_GATEWAY, cause);
    }
  }

  /// The replica is well, and says that it has not processed the request.
  void declined() {
    if (state == State.CONNECTING || canRepeat()) {
      repeatable &= state == State.CONNECTING;
      repeat(GatewayCause.DECLINED);
    } else if (state == State.WAITING && !(client instanceof Http1Client)) {
      client.abort(true);
    } else {
      fail(HttpResponseStatus.BAD_GATEWAY, GatewayCause.DECLINED);
    }
  }

  private void repeat(GatewayCause cause) {
    state = State.CONNECTING;
    link = null;
    requireNonNull(dispatch).retry(cause, false);
  }

  boolean canRepeat() {
    return state == State.WAITING && repeatable && !clientEnded;
  }

  /// Enforces the time limits of a route.
  void check(long nowNanos) {
    if (auth != null && dispatch == null) {
      auth.check(nowNanos);
    }
    if (link == null || dispatch == null || dispatch.target.port != 0) {
      return;
    }
    long silent = ExchangeTimeouts.silentNanos(this, connection, link, movedNanos, nowNanos);
    movedNanos = nowNanos - silent;
    ExchangeTimeouts.enforce(this, loop, link, dispatch.settings(), silent);
  }

  /// Fails because of the present replica.
  void fail(HttpResponseStatus error, GatewayCause cause) {
    var used = requireNonNull(dispatch);
    // A replica may give up a request whose client has gone.
    if (state == State.WAITING && !clientEnded) {
      used.answeredWithError();
    }
    fail(error, used.blame(cause));
  }

  void fail(HttpResponseStatus error, GatewayCause.At cause) {
    failure = cause;
    fail(error);
  }

  /// Answers with an error; breaks the exchange off if another answer has begun.
  void fail(HttpResponseStatus error) {
    if ((state == State.CONNECTING || state == State.WAITING) && !isTunnel()) {
      answerItself(error, connection.error(error, request));
    } else if (state != State.ENDED) {
      client.abort(false);
    }
  }

  private void answerItself(HttpResponseStatus counted, FullHttpResponse page) {
    if (state == State.ENDED) {
      page.release();
      return;
    }
    if (!requestRead && LastHttpContent.EMPTY_LAST_CONTENT.equals(client.input().peek())) {
      client.input().remove();
      requestRead = true;
    }
    status = counted.code();
    if (visit != null) {
      visit.setHeaders(page, status >= 400 || auth != null);
    }
    bytesOut = page.content().readableBytes();
    var target = dispatch != null ? dispatch.target : visit != null ? visit.target() : null;
    // A maintenance page is no error, and counts only as a refusal.
    if (target != null && (visit == null || !visit.getsMaintenancePage())) {
      ExchangeAccounting.countAnswer(loop, target, status, failure);
    }
    end(false);
    client.begin(
        new DefaultHttpResponse(page.protocolVersion(), page.status(), page.headers()),
        bytesOut == 0 || request.method().equals(HttpMethod.HEAD));
    client.send(new DefaultLastHttpContent(page.content()));
    client.answered();
  }

  /// Cancels the request, unless it has ended.
  void cancel() {
    end(false);
  }

  private void end(boolean keepLink) {
    if (state == State.ENDED) {
      return;
    }
    state = State.ENDED;
    link = null;
    if (auth != null) {
      auth.end();
    }
    if (gzip != null) {
      gzip.close();
    }
    connection.used();
    if (visit != null && visit.isLogged()) {
      ExchangeAccounting.log(connection, visit, dispatch, status, bytesOut, failure);
    }
    if (dispatch == null) {
      return;
    }
    dispatch.end(keepLink);
    ExchangeAccounting.countEnd(dispatch.target, isTunnel(), bytesIn, bytesOut);
  }

  private static int size(Object part) {
    return (part instanceof HttpContent content ? content.content() : (ByteBuf) part)
        .readableBytes();
  }
}
