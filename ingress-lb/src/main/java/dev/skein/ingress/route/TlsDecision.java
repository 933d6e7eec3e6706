package dev.skein.ingress.route;

import io.netty.handler.ssl.SslHandler;

/// The decision on how to handle a TLS connection.
public sealed interface TlsDecision<T> {
  /// The proxy terminates TLS. The handler must go into a pipeline, which releases it.
  record Terminate<T>(SslHandler handler) implements TlsDecision<T> {}

  /// The bytes go to a replica as they are.
  record PassThrough<T>(T target) implements TlsDecision<T> {}
}
