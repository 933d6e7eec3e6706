package dev.skein.api.operation;

import com.google.protobuf.Message;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// How the audit log treats an operation. Denied requests are recorded in every mode.
///
/// @param isThinned whether equal records within a minute are left out
/// @param subject what a record describes; asked after the handler has run
public record AuditMode(
    boolean isRecorded, boolean isThinned, Function<ApiRequest<?>, @Nullable Message> subject) {
  /// The default for changes, and for reads of [AccessLevel#KEYS].
  public static final AuditMode ALWAYS = about(ApiRequest::bodyIfRead);

  /// The mode for requests that clients poll, or send in many parts.
  public static final AuditMode ONCE_A_MINUTE = new AuditMode(true, true, _ -> null);

  /// The default for reads.
  public static final AuditMode NEVER = new AuditMode(false, false, _ -> null);

  /// Returns a mode that records another message than the request's body.
  public static AuditMode about(Function<ApiRequest<?>, @Nullable Message> subject) {
    return new AuditMode(true, false, subject);
  }
}
