package dev.skein.ingress.http;

import io.netty.handler.codec.http.HttpResponse;
import java.util.ArrayDeque;

/// The side of an exchange at which the request arrives.
interface Downstream extends ExchangeEnd {
  /// Returns the input after the head: parts of the body, bytes after an upgrade, later requests,
  /// and the event for the input's end.
  ArrayDeque<Object> input();

  /// Queues a response with a status below 200.
  void interim(HttpResponse response);

  /// Continues after the complete response.
  void answered();

  /// Aborts the exchange so that the client notices.
  ///
  /// @param unprocessed whether the client may safely repeat the request
  void abort(boolean unprocessed);
}
