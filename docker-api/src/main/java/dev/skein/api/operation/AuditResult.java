package dev.skein.api.operation;

import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;

/// The outcome of an audit record, with the kind of failure.
///
/// @param reason a fixed text, because an error message may quote a secret
record AuditResult(AuditOutcome outcome, String reason) {
  static final AuditResult DONE = new AuditResult(AuditOutcome.AUDIT_OUTCOME_DONE, "");
  static final AuditResult BEGUN = new AuditResult(AuditOutcome.AUDIT_OUTCOME_BEGUN, "");
  static final AuditResult PREVIEWED = new AuditResult(AuditOutcome.AUDIT_OUTCOME_PREVIEWED, "");

  /// The work began, but this node can't tell how it ended.
  static final AuditResult NO_RESULT =
      new AuditResult(AuditOutcome.AUDIT_OUTCOME_UNKNOWN, "no result");

  static AuditResult refused(String reason) {
    return new AuditResult(AuditOutcome.AUDIT_OUTCOME_REFUSED, reason);
  }

  static AuditResult failed(String reason) {
    return new AuditResult(AuditOutcome.AUDIT_OUTCOME_FAILED, reason);
  }

  /// Returns the result that an HTTP status stands for.
  static AuditResult ofStatus(int status) {
    return switch (status) {
      case 400 -> refused("invalid");
      case 401, 403 -> refused("denied");
      case 404 -> refused("not found");
      case 409 -> refused("conflict");
      case 503 -> failed("unavailable");
      case 504 -> new AuditResult(AuditOutcome.AUDIT_OUTCOME_UNKNOWN, "no answer");
      default -> status < 400 ? DONE : failed("status " + status);
    };
  }

  /// Returns a copy of the record with this result.
  AuditRecord.Builder applyTo(AuditRecord record) {
    return record.toBuilder().setOutcome(outcome).setReason(reason);
  }
}
