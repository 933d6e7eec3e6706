package dev.skein.api.http;

import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// An error answer: an HTTP status and a message for the user. The message names the problem, the
/// offending value and the remedy, and holds no secrets.
public final class ApiException extends RuntimeException {
  private final int httpStatus;
  private final String message;
  private final transient Map<String, String> headers;
  private final @Nullable String unknownField;

  /// @param httpStatus 400-599
  public ApiException(int httpStatus, String message) {
    this(httpStatus, message, Map.of());
  }

  /// @param headers of the answer
  public ApiException(int httpStatus, String message, Map<String, String> headers) {
    this(httpStatus, message, headers, null);
  }

  private ApiException(
      int httpStatus, String message, Map<String, String> headers, @Nullable String unknownField) {
    // No stack trace: this is an answer, not a fault.
    super(message, null, false, false);
    if (httpStatus < 400 || httpStatus > 599) {
      throw new IllegalArgumentException("not an HTTP error status: " + httpStatus);
    }
    this.httpStatus = httpStatus;
    this.message = message;
    this.headers = headers;
    this.unknownField = unknownField;
  }

  /// The path of the field that [#ofUnknownField] refuses; null for other errors.
  @Nullable String unknownField() {
    return unknownField;
  }

  public Map<String, String> headers() {
    return headers;
  }

  /// 400-599.
  public int httpStatus() {
    return httpStatus;
  }

  @Override
  public String getMessage() {
    return message;
  }

  /// 400: the request is invalid.
  public static ApiException badRequest(String message) {
    return new ApiException(400, message);
  }

  /// 400: the request's body has a field that this daemon does not know.
  public static ApiException ofUnknownField(String path) {
    var message = "unknown field " + path + ": leave it out or check its spelling";
    return new ApiException(400, message, Map.of(), path);
  }

  /// Returns what `parser` reads from a request. Its [IllegalArgumentException] becomes a 400.
  public static <T> T parsed(Supplier<T> parser) {
    try {
      return parser.get();
    } catch (IllegalArgumentException e) {
      throw badRequest(String.valueOf(e.getMessage()));
    }
  }

  /// 401: the request shows no valid token.
  public static ApiException unauthorized(String message) {
    return new ApiException(401, message, Map.of("WWW-Authenticate", "Bearer"));
  }

  /// 404: the named object does not exist.
  public static ApiException notFound(String message) {
    return new ApiException(404, message);
  }

  /// 503: unavailable now or on this node.
  public static ApiException unavailable(String message) {
    return new ApiException(503, message);
  }
}
