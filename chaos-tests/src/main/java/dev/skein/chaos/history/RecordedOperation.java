package dev.skein.chaos.history;

import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A client's operation on one object, with its outcome.
///
/// @param client runs one operation at a time
/// @param key the object's name
/// @param content written or read; null for a removal, and for a read that found no object
/// @param expected stamp that a comparing operation wants to replace; 0 for others
/// @param reason error message of a failed operation; else empty
/// @param index Raft index of the change or of the state that was read; 0 if unknown
/// @param invokedNanos by a monotonic clock that all clients share
/// @param returnedNanos by the same clock; [#NEVER] for an unknown outcome, which may take effect
///   at any later time
/// @param manager the manager asked
public record RecordedOperation(
    int client,
    String key,
    OperationKind kind,
    @Nullable ObjectContent content,
    long expected,
    OperationOutcome outcome,
    String reason,
    long index,
    long invokedNanos,
    long returnedNanos,
    String manager) {

  /// The return time of an operation that never returned.
  public static final long NEVER = Long.MAX_VALUE;

  public RecordedOperation {
    Objects.requireNonNull(key);
    if (outcome == OperationOutcome.UNKNOWN) {
      returnedNanos = NEVER;
    }
    if (returnedNanos < invokedNanos) {
      throw new IllegalArgumentException(
          "it returned at " + returnedNanos + ", before it was invoked at " + invokedNanos);
    }
    var writes = kind != OperationKind.READ && kind != OperationKind.REMOVE;
    if ((writes && content == null) || (kind == OperationKind.REMOVE && content != null)) {
      throw new IllegalArgumentException(kind + " with the content " + content);
    }
  }

  /// The stamp written or read; 0 if there is none.
  public long stamp() {
    return content == null ? 0 : content.stamp();
  }

  /// Whether this is an acknowledged change.
  public boolean isAcknowledgedChange() {
    return kind.mutates() && outcome == OperationOutcome.DONE;
  }

  /// Whether this is a change of unknown outcome.
  public boolean isPossibleChange() {
    return kind.mutates() && outcome == OperationOutcome.UNKNOWN;
  }

  /// The operation in one line, with times in milliseconds since `originNanos`.
  public String line(long originNanos) {
    var line = new StringBuilder(100);
    line.append(
        "%10.3f … %10s ms  client %d at %s: %s %s"
            .formatted(
                (invokedNanos - originNanos) / 1e6,
                returnedNanos == NEVER
                    ? "?"
                    : "%.3f".formatted((returnedNanos - originNanos) / 1e6),
                client,
                manager,
                kind.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                key));
    if (kind.compares()) {
      line.append(" from ").append(expected);
    }
    if (kind.mutates() && content != null) {
      line.append(" to ").append(content.stamp()).append(" ×").append(content.replicas());
    }
    line.append(" → ");
    if (kind == OperationKind.READ && outcome == OperationOutcome.DONE) {
      line.append(content == null ? "no object" : content.stamp() + " ×" + content.replicas());
    } else {
      line.append(outcome.name().toLowerCase(Locale.ROOT).replace('_', ' '));
    }
    if (index > 0) {
      line.append(" (index ").append(index).append(')');
    }
    return reason.isEmpty() ? line.toString() : line + ": " + reason;
  }
}
