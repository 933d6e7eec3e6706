package dev.skein.chaos.check;

import dev.skein.chaos.history.ObjectContent;
import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.OperationOutcome;
import dev.skein.chaos.history.RecordedOperation;
import org.jspecify.annotations.Nullable;

/// Operations on one object, for handwritten histories.
final class Operations {
  static final String KEY = "web";

  private Operations() {}

  static RecordedOperation of(
      OperationKind kind,
      long stamp,
      long expected,
      OperationOutcome outcome,
      long index,
      long from,
      long to) {
    @Nullable ObjectContent content = stamp == 0 ? null : new ObjectContent(stamp, 0);
    return new RecordedOperation(
        1, KEY, kind, content, expected, outcome, "", index, from, to, "m1");
  }

  static RecordedOperation created(long stamp, long index, long from, long to) {
    return of(OperationKind.CREATE, stamp, 0, OperationOutcome.DONE, index, from, to);
  }

  static RecordedOperation write(long stamp, long index, long from, long to) {
    return of(OperationKind.WRITE, stamp, 0, OperationOutcome.DONE, index, from, to);
  }

  static RecordedOperation unknownWrite(long stamp, long from) {
    return of(
        OperationKind.WRITE, stamp, 0, OperationOutcome.UNKNOWN, 0, from, RecordedOperation.NEVER);
  }

  static RecordedOperation read(long stamp, long index, long from, long to) {
    return of(OperationKind.READ, stamp, 0, OperationOutcome.DONE, index, from, to);
  }

  static RecordedOperation swap(long expected, long stamp, long index, long from, long to) {
    return of(
        OperationKind.COMPARE_AND_SET, stamp, expected, OperationOutcome.DONE, index, from, to);
  }

  static RecordedOperation refusedSwap(long expected, long stamp, long from, long to) {
    return of(
        OperationKind.COMPARE_AND_SET, stamp, expected, OperationOutcome.REFUSED, 0, from, to);
  }

  static RecordedOperation remove(long index, long from, long to) {
    return of(OperationKind.REMOVE, 0, 0, OperationOutcome.DONE, index, from, to);
  }

  /// The same operation on another object.
  static RecordedOperation on(String key, RecordedOperation operation) {
    return new RecordedOperation(
        operation.client(),
        key,
        operation.kind(),
        operation.content(),
        operation.expected(),
        operation.outcome(),
        operation.reason(),
        operation.index(),
        operation.invokedNanos(),
        operation.returnedNanos(),
        operation.manager());
  }
}
