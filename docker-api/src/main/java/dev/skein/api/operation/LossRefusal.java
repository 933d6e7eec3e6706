package dev.skein.api.operation;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.ApiError;
import dev.skein.proto.v1.ApiErrorCode;
import dev.skein.proto.v1.Review;
import io.grpc.Status;
import java.util.Optional;

/// The response to a change that would cause losses which its [Consent] does not name.
final class LossRefusal {
  private LossRefusal() {}

  /// Returns nothing for another failure.
  static Optional<Response> of(Exception failure) {
    var trailers = Status.trailersFromThrowable(failure);
    var review = trailers == null ? null : trailers.get(Consent.REVIEW);
    if (review == null) {
      return Optional.empty();
    }
    try {
      var parsed = Review.parseFrom(review);
      // Docker's client shows only the message.
      var message = new StringBuilder(ErrorResponses.message(Status.fromThrowable(failure)));
      parsed.getLossesList().forEach(loss -> message.append("\n  - ").append(loss.getText()));
      var error =
          ApiError.newBuilder()
              .setMessage(message.toString())
              .setCode(ApiErrorCode.API_ERROR_CODE_UNACCEPTED_LOSSES)
              .setReview(parsed);
      return Optional.of(new Response.Json(409, ProtoJson.toJson(error.build())));
    } catch (InvalidProtocolBufferException _) {
      return Optional.empty();
    }
  }
}
