package dev.skein.manager.rpc;

import com.google.errorprone.annotations.FormatMethod;
import dev.skein.model.access.Principals;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Review;
import dev.skein.proto.v1.UserRole;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// A refused request. The message tells the user what is wrong, with the offending value, and what
/// to do.
public final class Rejection extends StatusException {
  private Rejection(Status.Code code, String message) {
    super(code.toStatus().withDescription(message));
  }

  private Rejection(String message, Metadata trailers) {
    super(Status.FAILED_PRECONDITION.withDescription(message), trailers);
  }

  /// The change would cause losses that its user has not accepted.
  public static Rejection unaccepted(String message, List<Loss> losses) {
    var trailers = new Metadata();
    trailers.put(Consent.REVIEW, Review.newBuilder().addAllLosses(losses).build().toByteArray());
    return new Rejection(message, trailers);
  }

  public Status.Code code() {
    return getStatus().getCode();
  }

  /// The message without gRPC's code.
  @Override
  public String getMessage() {
    return String.valueOf(getStatus().getDescription());
  }

  /// The request itself is invalid.
  @FormatMethod
  public static Rejection invalid(String format, Object... values) {
    return new Rejection(Status.Code.INVALID_ARGUMENT, format.formatted(values));
  }

  /// A validation that may refuse a request.
  @FunctionalInterface
  public interface Check {
    void run() throws Rejection;
  }

  /// Runs a check, and turns its `IllegalArgumentException` into an invalid request.
  ///
  /// @param subject precedes the exception's message
  public static void validate(String subject, Check check) throws Rejection {
    try {
      check.run();
    } catch (IllegalArgumentException wrong) {
      throw invalid("%s: %s", subject, String.valueOf(wrong.getMessage()));
    }
  }

  /// Likewise, for a check whose messages name their subject.
  public static void validate(Check check) throws Rejection {
    try {
      check.run();
    } catch (IllegalArgumentException wrong) {
      throw invalid("%s", String.valueOf(wrong.getMessage()));
    }
  }

  /// The caller's role does not allow the request.
  public static Rejection denied(Principal principal, UserRole needed) {
    return new Rejection(Status.Code.PERMISSION_DENIED, Principals.denial(principal, needed));
  }

  /// Refuses unless the caller whom this thread serves has the role.
  public static void requireRole(UserRole needed) throws Rejection {
    var principal = Principals.CURRENT.get();
    if (!Principals.has(principal, needed)) {
      throw denied(principal, needed);
    }
  }

  /// The caller's role allows such requests, but not this one.
  @FormatMethod
  public static Rejection forbidden(String format, Object... values) {
    return new Rejection(
        Status.Code.PERMISSION_DENIED, "permission denied: " + format.formatted(values));
  }

  /// The referenced object does not exist.
  @FormatMethod
  public static Rejection notFound(String format, Object... values) {
    return new Rejection(Status.Code.NOT_FOUND, format.formatted(values));
  }

  /// A name is taken.
  @FormatMethod
  public static Rejection alreadyExists(String format, Object... values) {
    return new Rejection(Status.Code.ALREADY_EXISTS, format.formatted(values));
  }

  /// The cluster's current state does not allow the request.
  @FormatMethod
  public static Rejection precondition(String format, Object... values) {
    return new Rejection(Status.Code.FAILED_PRECONDITION, format.formatted(values));
  }

  /// A limit is reached.
  @FormatMethod
  public static Rejection exhausted(String format, Object... values) {
    return new Rejection(Status.Code.RESOURCE_EXHAUSTED, format.formatted(values));
  }

  /// The request is based on an outdated version.
  public static Rejection outOfSequence() {
    return new Rejection(Status.Code.ABORTED, "update out of sequence");
  }

  /// The state forbids the request now, but may allow it within seconds.
  @FormatMethod
  public static Rejection notYet(String format, Object... values) {
    return new Rejection(Status.Code.ABORTED, format.formatted(values));
  }
}
