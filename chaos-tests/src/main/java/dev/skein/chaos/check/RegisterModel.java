package dev.skein.chaos.check;

import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;

/// The sequential specification of one object, against which histories are checked. The state is
/// the object's stamp, or [#ABSENT].
final class RegisterModel {
  /// No object exists.
  static final long ABSENT = 0;

  /// An object exists, with a stamp that no operation depends on.
  static final long OTHER = -1;

  /// Not a state: the operation cannot have had its outcome here.
  static final long IMPOSSIBLE = Long.MIN_VALUE;

  private RegisterModel() {}

  /// The state after an operation was done or refused in `state`; [#IMPOSSIBLE] if it can't have
  /// been.
  static long step(long state, RecordedOperation operation) {
    var applies = applies(state, operation);
    if (operation.outcome() == OperationOutcome.REFUSED) {
      return applies ? IMPOSSIBLE : state;
    }
    if (!applies) {
      return IMPOSSIBLE;
    }
    return operation.kind().mutates() ? operation.stamp() : state;
  }

  private static boolean applies(long state, RecordedOperation operation) {
    return switch (operation.kind()) {
      case CREATE -> state == ABSENT;
      case WRITE, REMOVE -> state != ABSENT;
      case COMPARE_AND_SET, SCALE -> state != ABSENT && state == operation.expected();
      case READ -> state == operation.stamp();
    };
  }
}
