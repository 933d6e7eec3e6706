package dev.skein.api.http;

import io.grpc.Context;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;

/// A request's line and header fields, before it is matched to an endpoint.
///
/// @param headers may hold secrets
/// @param isSecure whether the request came over TLS
public record RequestHead(String method, String uri, HttpHeaders headers, boolean isSecure) {
  private static final Context.Key<RequestHead> CURRENT =
      Context.keyWithDefault("head", new RequestHead("", "", EmptyHttpHeaders.INSTANCE, false));

  /// Returns the head of the current request.
  public static RequestHead current() {
    return CURRENT.get();
  }

  /// Returns the context in which this is the head of the current request.
  public Context in(Context context) {
    return context.withValue(CURRENT, this);
  }

  /// A field's first value, or "".
  public String header(String name) {
    return headers.get(name, "");
  }
}
