package dev.skein.chaos.history;

/// The outcome of an operation, as far as its client knows.
public enum OperationOutcome {
  /// Acknowledged: the change took effect, or the read was answered.
  DONE,
  /// Refused by the managers because of the object's state. It had no effect, but says something
  /// about the object.
  REFUSED,
  /// Certainly without effect; says nothing about the object.
  NOT_DONE,
  /// May have taken effect, may still do so, or may never.
  UNKNOWN
}
