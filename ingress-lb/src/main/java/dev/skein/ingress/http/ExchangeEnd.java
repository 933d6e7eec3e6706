package dev.skein.ingress.http;

import io.netty.handler.codec.http.HttpMessage;

/// One end of an [Exchange]: an HTTP/1.1 connection or an HTTP/2 stream.
interface ExchangeEnd {
  /// Queues the head of a request or of a final response.
  ///
  /// @param last whether it has neither a body nor trailers; an empty last part still follows
  void begin(HttpMessage head, boolean last);

  /// Queues a part of the body, or bytes after an upgrade, and releases it.
  void send(Object part);

  /// Whether this end is writable. When it becomes writable again, it calls [Exchange#advance].
  boolean isWritable();

  /// Lets the peer send more, or stops it.
  void pace(boolean more);
}
