package dev.skein.manager.rpc;

import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.net.ConnectException;

/// What the status of an attempt says about a call to the leader.
///
/// @param hasChangeId whether the leader recognizes a repetition by its [ChangeId]
record RetryPolicy(MethodDescriptor<?, ?> method, boolean hasChangeId) {

  /// Whether the call may be sent again although an attempt may have arrived.
  boolean isRepeatable() {
    return method.isSafe() || hasChangeId;
  }

  /// Whether a leader has said what became of a change that was in doubt. A method that can't
  /// answer from a receipt may refuse its repetition for the very reason that the change was made.
  /// So may access control, which comes before the receipt: the change may have revoked the
  /// caller's token, or demoted its node.
  boolean isConclusive(Status status) {
    return switch (status.getCode()) {
      case OK -> true;
      case UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN, INTERNAL, CANCELLED -> false;
      case UNAUTHENTICATED, PERMISSION_DENIED -> false;
      default -> ChangeId.isReplayed(method);
    };
  }

  /// The transport reports broken connections with several status codes.
  static Status normalize(Status status) {
    var cause = status.getCause();
    if (!(cause instanceof IOException) && !"channel closed".equals(status.getDescription())) {
      return status;
    }
    return Status.UNAVAILABLE
        .withDescription(
            cause instanceof ConnectException
                ? "the swarm's leader can't be reached: " + cause.getMessage()
                : "the connection to the swarm's leader broke")
        .withCause(cause);
  }

  static Status unknownOutcome(Status status) {
    return Status.UNKNOWN
        .withDescription(
            status.getCode() == Status.Code.DEADLINE_EXCEEDED
                ? "the swarm's leader did not answer in time"
                : status.getDescription())
        .withCause(status.getCause());
  }

  boolean isRetryable(Status status, Metadata trailers) {
    if (trailers.containsKey(LeaderChannel.NOT_BEGUN)) {
      return true;
    }
    return status.getCode() == Status.Code.UNAVAILABLE
        && (isRepeatable() || status.getCause() instanceof ConnectException);
  }

  /// Whether the call may have made its change although its result is unknown.
  boolean isAmbiguous(Status status, Metadata trailers) {
    return switch (status.getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN, INTERNAL ->
          !method.isSafe()
              && !method.isIdempotent()
              && !trailers.containsKey(LeaderChannel.NOT_BEGUN)
              && !(status.getCause() instanceof ConnectException);
      default -> false;
    };
  }
}
