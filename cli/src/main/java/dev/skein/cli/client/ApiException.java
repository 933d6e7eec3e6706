package dev.skein.cli.client;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import dev.skein.cli.format.Json;
import dev.skein.model.cluster.VersionSkew;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;

/// The daemon answered with an error.
public final class ApiException extends IOException {
  private final int status;
  private final transient JsonArray losses;
  private final String unknownField;

  /// @param status HTTP status code, 400 and up
  /// @param message the daemon's message
  public ApiException(int status, String message) {
    this(status, message, new JsonArray(), "");
  }

  /// @param losses those that the answer names beside the code `unaccepted-losses`
  private ApiException(int status, String message, JsonArray losses, String unknownField) {
    super(message);
    this.status = status;
    this.losses = losses;
    this.unknownField = unknownField;
  }

  /// Reads the body of an error response.
  static ApiException parse(int status, String body) {
    JsonElement error = JsonNull.INSTANCE;
    try {
      error = Json.parse(body);
    } catch (Json.SyntaxException e) {
      // A proxy may answer without JSON: show its text as it is.
    }
    String message = Json.text(error, "message");
    if (message.isEmpty()) {
      message = body.isBlank() ? "HTTP status " + status : body.strip();
    }
    if ((status == 404 && message.equals("page not found"))
        || Json.text(error, "code").equals("unknown-field")) {
      message = VersionSkew.explainUnknown(message, "daemon");
    }
    return new ApiException(
        status, message, Json.array(error, "review.Losses"), Json.text(error, "field"));
  }

  JsonArray losses() {
    return losses;
  }

  /// The path of the request's field that the daemon doesn't know; empty for other errors.
  public String unknownField() {
    return unknownField;
  }

  /// The answer's HTTP status code.
  public int status() {
    return status;
  }

  /// Whether the object has changed since the version that the request names.
  public boolean isOutOfSequence() {
    return String.valueOf(getMessage()).contains("update out of sequence");
  }

  /// Returns a request's result; empty if the daemon answers "not found".
  public static <T> Optional<T> unlessMissing(EngineClient.Change<T> request) throws IOException {
    return unless(Set.of(404), request);
  }

  /// Returns a request's result; empty if the daemon refuses with one of these statuses.
  public static <T> Optional<T> unless(Set<Integer> statuses, EngineClient.Change<T> request)
      throws IOException {
    try {
      return Optional.of(request.attempt());
    } catch (ApiException e) {
      if (!statuses.contains(e.status)) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
