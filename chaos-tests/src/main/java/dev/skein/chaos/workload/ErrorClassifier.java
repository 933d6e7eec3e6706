package dev.skein.chaos.workload;

import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.UnknownOutcomeException;
import dev.skein.cli.client.UnreachableException;
import java.io.IOException;

/// Derives an operation's outcome from its error. Unless the error proves that there was no effect,
/// the outcome is unknown: that is never wrong, only harder to check.
final class ErrorClassifier {
  private ErrorClassifier() {}

  /// The outcome of an operation whose only request with an effect failed.
  static OperationOutcome outcome(OperationKind kind, IOException failure) {
    return switch (failure) {
      case UnreachableException e -> OperationOutcome.NOT_DONE;
      case ApiException e -> outcome(kind, e);
      default -> OperationOutcome.UNKNOWN;
    };
  }

  private static OperationOutcome outcome(OperationKind kind, ApiException answer) {
    return switch (answer.status()) {
      // A leader refuses because of an object's state only after a quorum has confirmed that state.
      case 404 -> isNoService(answer) ? OperationOutcome.REFUSED : OperationOutcome.UNKNOWN;
      case 409 ->
          kind == OperationKind.CREATE ? OperationOutcome.REFUSED : OperationOutcome.UNKNOWN;
      // Invalid and forbidden requests are rejected before anything is proposed.
      case 400, 401, 403, 501 -> OperationOutcome.NOT_DONE;
      // For a comparing change: the content differs. Any other change lost too many races, which
      // says nothing about the object.
      case 500 ->
          answer.isOutOfSequence()
              ? kind.compares() ? OperationOutcome.REFUSED : OperationOutcome.NOT_DONE
              : OperationOutcome.UNKNOWN;
      // No manager, leader or quorum. A request already under way gives an UnknownOutcomeException.
      case 503 -> OperationOutcome.NOT_DONE;
      default -> OperationOutcome.UNKNOWN;
    };
  }

  /// Whether the error says that the service does not exist.
  static boolean isNoService(IOException failure) {
    return failure instanceof ApiException e
        && e.status() == 404
        && String.valueOf(e.getMessage()).startsWith("service ");
  }

  /// Whether the error says that the version is too old.
  static boolean isOutOfSequence(IOException failure) {
    return failure instanceof ApiException e && e.isOutOfSequence();
  }

  /// Whether to avoid the manager for a while.
  static boolean isUnavailable(IOException failure) {
    return failure instanceof UnreachableException
        || failure instanceof UnknownOutcomeException
        || (failure instanceof ApiException e && e.status() == 503);
  }
}
