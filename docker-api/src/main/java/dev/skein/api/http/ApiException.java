package dev.skein.api.http;

/// An error answer: an HTTP status and a message for the user. The message names the problem, the
/// offending value and the remedy, and holds no secrets.
public final class ApiException extends RuntimeException {
  private final int httpStatus;
  private final String message;

  /// @param httpStatus 400-599
  public ApiException(int httpStatus, String message) {
    // No stack trace: this is an answer, not a fault.
    super(message, null, false, false);
    if (httpStatus < 400 || httpStatus > 599) {
      throw new IllegalArgumentException("not an HTTP error status: " + httpStatus);
    }
    this.httpStatus = httpStatus;
    this.message = message;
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

  /// 404: the named object does not exist.
  public static ApiException notFound(String message) {
    return new ApiException(404, message);
  }

  /// 503: unavailable now or on this node.
  public static ApiException unavailable(String message) {
    return new ApiException(503, message);
  }
}
