package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import org.jspecify.annotations.Nullable;

/// The proxy's own error responses. They reveal nothing but their status.
public final class ErrorPages {
  private static final String GRPC = "application/grpc";

  private ErrorPages() {}

  /// A short page, or for a gRPC call a head with the call's status and no body.
  ///
  /// @param request null if it could not be read
  public static FullHttpResponse error(HttpResponseStatus status, @Nullable HttpRequest request) {
    if (request == null || !isGrpc(request)) {
      return text(status, status + "\n", request);
    }
    var response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1, HttpResponseStatus.OK, Unpooled.EMPTY_BUFFER);
    response
        .headers()
        .set("Content-Type", GRPC)
        .set("Content-Length", "0")
        .set("grpc-status", grpcStatus(status))
        .set("grpc-message", status.toString());
    return response;
  }

  public static boolean isGrpc(HttpRequest request) {
    var type = request.headers().get(HttpHeaderNames.CONTENT_TYPE);
    // This excludes gRPC-Web, which is made for HTTP/1.1.
    return type != null
        && type.regionMatches(true, 0, GRPC, 0, GRPC.length())
        && !type.startsWith("-", GRPC.length());
  }

  /// Whether the headers end a gRPC call with a status that blames the server: `UNKNOWN`,
  /// `INTERNAL`, `UNAVAILABLE` or `DATA_LOSS`.
  public static boolean isGrpcServerError(HttpResponse response) {
    return switch (response.headers().get("grpc-status", "")) {
      case "2", "13", "14", "15" -> true;
      default -> false;
    };
  }

  static FullHttpResponse text(
      HttpResponseStatus status, String text, @Nullable HttpRequest request) {
    return page(status, "text/plain", text.getBytes(US_ASCII), request);
  }

  static FullHttpResponse page(
      HttpResponseStatus status, String type, byte[] bytes, @Nullable HttpRequest request) {
    boolean head = request != null && request.method().equals(HttpMethod.HEAD);
    var response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1,
            status,
            head ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(bytes));
    response.headers().set("Content-Type", type).setInt("Content-Length", bytes.length);
    return response;
  }

  private static int grpcStatus(HttpResponseStatus status) {
    return switch (status.code()) {
      case 301, 302, 307, 308 -> 9; // FAILED_PRECONDITION
      case 401 -> 16; // UNAUTHENTICATED
      case 403 -> 7; // PERMISSION_DENIED
      case 404 -> 12; // UNIMPLEMENTED
      case 408, 504 -> 4; // DEADLINE_EXCEEDED
      case 413, 429, 431 -> 8; // RESOURCE_EXHAUSTED
      case 421, 502, 503 -> 14; // UNAVAILABLE
      default -> 13; // INTERNAL
    };
  }
}
