package dev.skein.ingress.route;

import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The decision on how to handle a request.
public sealed interface RequestDecision<T>
    permits RequestDecision.Forward, RequestDecision.Answer, RequestDecision.Later, AuthCheck {
  /// The request, which has been rewritten, goes to a replica.
  record Forward<T>(RoutedRequest<T> visit) implements RequestDecision<T> {}

  /// The proxy answers by itself.
  ///
  /// @param status differs from that of the response for a gRPC call
  /// @param visit null if the request has no route
  record Answer<T>(
      HttpResponseStatus status, FullHttpResponse response, @Nullable RoutedRequest<T> visit)
      implements RequestDecision<T> {}

  /// A password is being checked. One of the other decisions follows on the client's event loop.
  record Later<T>(CompletableFuture<RequestDecision<T>> decision, RoutedRequest<T> visit)
      implements RequestDecision<T> {}
}
