package dev.skein.api.http;

import com.google.gson.JsonObject;
import dev.skein.model.cluster.VersionSkew;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.util.HashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Turns failures into responses with Docker's statuses and wording. Stateless and thread-safe.
public final class ErrorResponses {
  private static final Logger LOG = LoggerFactory.getLogger(ErrorResponses.class);

  private ErrorResponses() {}

  /// Returns the response to a failed request.
  ///
  /// @param change whether the request makes a change: then 504 says that it may have been made,
  ///   and 503 that it was not
  public static Response answer(Throwable failure, boolean change) {
    return switch (failure) {
      case ApiException e when !e.headers().isEmpty() -> withHeaders(e);
      case ApiException e when e.unknownField() != null -> withUnknownField(e);
      case ApiException e -> Response.error(e.httpStatus(), e.getMessage());
      case StatusException e -> answer(e.getStatus(), change);
      case StatusRuntimeException e -> answer(e.getStatus(), change);
      case InterruptedException e -> answer(Status.CANCELLED, change);
      default -> {
        LOG.error("a request failed unexpectedly", failure);
        yield Response.error(500, "internal error, see the daemon's log: " + failure);
      }
    };
  }

  /// The body is an `ApiError` of `api.proto`.
  private static Response withUnknownField(ApiException e) {
    var body = new JsonObject();
    body.addProperty("message", e.getMessage());
    body.addProperty("code", "unknown-field");
    body.addProperty("field", e.unknownField());
    return new Response.Json(e.httpStatus(), body);
  }

  private static Response withHeaders(ApiException e) {
    var headers = new HashMap<>(e.headers());
    headers.put("content-type", "application/json");
    var body = ((Response.Json) Response.error(e.httpStatus(), e.getMessage())).body();
    return new Response.Text(e.httpStatus(), body + "\n", headers);
  }

  /// The failure's message, for a user who is already receiving a stream.
  public static String message(Status status) {
    return switch (status.getCode()) {
      // Docker's clients look for these words.
      case ABORTED -> "rpc error: code = Unknown desc = " + described(status);
      case CANCELLED -> "the daemon or its manager is shutting down";
      case DEADLINE_EXCEEDED ->
          "the swarm's managers did not answer in time. It's possible that too few managers are"
              + " online. Make sure more than half of the managers are online.";
      case UNIMPLEMENTED -> VersionSkew.explainUnknown(described(status), "leader");
      default -> described(status);
    };
  }

  private static Response answer(Status status, boolean change) {
    return change && isInDoubt(status.getCode())
        ? Response.error(504, "This may have been done all the same: " + message(status))
        : Response.error(httpStatus(status.getCode()), message(status));
  }

  private static boolean isInDoubt(Status.Code code) {
    return switch (code) {
      case UNKNOWN, DEADLINE_EXCEEDED, CANCELLED -> true;
      default -> false;
    };
  }

  private static int httpStatus(Status.Code code) {
    return switch (code) {
      case INVALID_ARGUMENT, FAILED_PRECONDITION, OUT_OF_RANGE, RESOURCE_EXHAUSTED -> 400;
      case UNAUTHENTICATED -> 401;
      case PERMISSION_DENIED -> 403;
      case NOT_FOUND -> 404;
      case ALREADY_EXISTS -> 409;
      case UNIMPLEMENTED -> 501;
      case UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED -> 503;
      case ABORTED, UNKNOWN, INTERNAL, DATA_LOSS, OK -> 500;
    };
  }

  private static String described(Status status) {
    var description = status.getDescription();
    return description == null || description.isBlank()
        ? "the managers answered " + status.getCode()
        : description;
  }
}
