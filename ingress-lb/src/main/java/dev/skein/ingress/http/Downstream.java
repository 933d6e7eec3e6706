package dev.skein.ingress.http;

import io.netty.handler.codec.http.HttpResponse;
import java.util.ArrayDeque;

/// The side of an exchange at which the request arrives.
interface Downstream extends ExchangeEnd {
  /// What has arrived after the head: parts of the body, bytes after an upgrade, later requests,
  /// and the event for the input's end.
  ArrayDeque<Object> input();

  /// Queues an answer with a status below 200.
  void interim(HttpResponse response);

  /// Goes on after the whole answer.
  void answered();

  /// Breaks the exchange off so that the client notices it.
  ///
  /// @param unprocessed whether the client may safely repeat the request
  void abort(boolean unprocessed);
}
