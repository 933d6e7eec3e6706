package dev.skein.ingress.http;

import dev.skein.ingress.route.ErrorPages;
import io.netty.handler.codec.http.HttpResponseStatus;

/// Decides for how long an [Exchange] has been silent, and which of a route's time limits applies.
final class ExchangeTimeouts {
  private ExchangeTimeouts() {}

  /// Returns the length of the silence, which also depends on the backlogs of both sockets.
  ///
  /// @param movedNanos when the exchange last made progress
  static long silentNanos(
      Exchange exchange,
      ClientConnection connection,
      Upstream link,
      long movedNanos,
      long nowNanos) {
    var client = exchange.client;
    boolean behind =
        !client.isWritable() || (client instanceof Http1Client && connection.socket.hasBacklog());
    // An answer that waits for the client is not silent. That wait has a limit of its own.
    long silent = !exchange.awaitsAnswer() && behind ? 0 : nowNanos - movedNanos;
    if (exchange.hasSentBytes()
        && link instanceof Http1Upstream to
        && to.socket.watchBacklog(nowNanos)) {
      return Math.min(silent, to.socket.unreadNanos(nowNanos));
    }
    return silent;
  }

  /// Ends the exchange if its silence exceeds the limit.
  static void enforce(
      Exchange exchange,
      HttpLoop loop,
      Upstream link,
      BackendService.Settings settings,
      long silentNanos) {
    if (exchange.awaitsAnswer() && (exchange.isRequestRead() || !link.isWritable())) {
      if (silentNanos > settings.responseNanos()) {
        exchange.fail(HttpResponseStatus.GATEWAY_TIMEOUT, GatewayCause.TIMEOUT);
      }
    } else if (exchange.awaitsAnswer() && !ErrorPages.isGrpc(exchange.request)) {
      if (silentNanos > loop.patienceNanos()) {
        exchange.fail(HttpResponseStatus.REQUEST_TIMEOUT);
      }
    } else if (silentNanos > settings.idleNanos()) {
      exchange.client.abort(false);
    }
  }
}
