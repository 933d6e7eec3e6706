package dev.skein.cli.client;

import java.io.IOException;
import java.util.Optional;

/// The daemon answered with an error.
public final class ApiException extends IOException {
  private final int status;

  /// @param status HTTP status code, 400 and up
  /// @param message the daemon's message
  public ApiException(int status, String message) {
    super(message);
    this.status = status;
  }

  /// The answer's HTTP status code.
  public int status() {
    return status;
  }

  /// Whether the object has changed since the version that the request names.
  public boolean isOutOfSequence() {
    return String.valueOf(getMessage()).contains("update out of sequence");
  }

  /// A request's result; empty if the daemon answers "not found".
  public static <T> Optional<T> unlessMissing(EngineClient.Change<T> request) throws IOException {
    try {
      return Optional.of(request.attempt());
    } catch (ApiException e) {
      if (e.status != 404) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
