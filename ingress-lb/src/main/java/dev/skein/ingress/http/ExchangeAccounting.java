package dev.skein.ingress.http;

import dev.skein.ingress.route.RequestDecision;
import dev.skein.ingress.route.RoutedRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import org.jspecify.annotations.Nullable;

/// Enters an [Exchange] in its service's counters and in the request log. The methods are static,
/// so that a request needs no further object.
final class ExchangeAccounting {
  private ExchangeAccounting() {}

  static void countStart(BackendService target, boolean tunnel) {
    if (tunnel) {
      target.connections.increment();
      target.open.incrementAndGet();
    } else {
      target.requests.increment();
      target.active.increment();
    }
  }

  /// Counts the router's own answer if that answer is an error.
  static void countRefusal(HttpLoop loop, RequestDecision.Answer<BackendService> answer) {
    var visit = answer.visit();
    int code = answer.status().code();
    if (visit != null && code >= 400) {
      visit.target().refused.increment();
    } else if (code >= 400) {
      loop.quota.refused("route");
    }
  }

  /// Returns the cause of the router's own answer, or null if that answer is no gateway error.
  ///
  /// @param hasAuthCall whether an authenticator was asked
  static GatewayCause.@Nullable At causeOf(
      RequestDecision.Answer<BackendService> answer, boolean hasAuthCall) {
    var visit = answer.visit();
    int code = answer.status().code();
    if (visit != null && visit.getsMaintenancePage()) {
      return new GatewayCause.At(GatewayCause.MAINTENANCE, null);
    } else if (hasAuthCall && code >= 502 && code <= 504) {
      return new GatewayCause.At(GatewayCause.AUTH_FAILED, null);
    } else if (answer.status().equals(HttpResponseStatus.SERVICE_UNAVAILABLE)) {
      return new GatewayCause.At(GatewayCause.TOO_MANY_PASSWORDS, null);
    }
    return null;
  }

  static void countAnswer(
      HttpLoop loop, BackendService target, int status, GatewayCause.@Nullable At failure) {
    target.answered(status);
    if (failure != null) {
      target.failures.add(failure, status, loop.now());
    }
  }

  static void countEnd(BackendService target, boolean tunnel, long bytesIn, long bytesOut) {
    if (tunnel) {
      target.open.decrementAndGet();
    } else {
      target.active.decrement();
    }
    // A port counts at its clients' sockets.
    if (target.port == 0) {
      target.bytesFromClients.add(bytesIn);
      target.bytesToClients.add(bytesOut);
    }
  }

  /// @param dispatch null if the request was sent to no service
  static void log(
      ClientConnection connection,
      RoutedRequest<BackendService> ended,
      @Nullable ReplicaDialer dispatch,
      int status,
      long bytesOut,
      GatewayCause.@Nullable At failure) {
    var task = dispatch == null ? null : dispatch.taskId();
    if (failure != null && failure.replica() != null) {
      task = failure.replica().taskId;
    }
    var cause = failure == null ? null : failure.cause().word;
    var detail = failure == null ? null : failure.detail();
    var commit = dispatch == null || task == null ? null : dispatch.commitOf(task);
    var outcome = new RoutedRequest.Outcome(status, bytesOut, task, commit, cause, detail);
    var loop = connection.loop;
    ended.describe(loop.line, connection.client, outcome, loop.table.clock.instant(), loop.now());
    loop.table.listener.logRequest(loop.line);
  }
}
